//! Questions on the terminal.

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};

use etcd_cli::{Code, Failure, screen};
use rustix::termios::{LocalModes, OptionalActions, SpecialCodeIndex, tcgetattr, tcsetattr};

/// The exit code that a shell reports for a program that was killed by Ctrl-C.
const INTERRUPTED: u8 = 128 + 2;

const CTRL_C: u8 = 3;

/// Asks for a secret. The typed text is not visible. The end of the input is an empty response.
pub(crate) fn ask_secret(question: &str) -> Result<String, Failure> {
    screen::print(question.as_bytes())?;
    let hidden = Hidden::begin();
    let mut typed = Vec::new();
    let mut is_interrupted = false;
    for byte in io::stdin().lock().bytes() {
        match byte.map_err(|error| Failure::new(Code::Error, error))? {
            b'\n' => break,
            CTRL_C if hidden.0.is_some() => {
                is_interrupted = true;
                break;
            }
            byte => typed.push(byte),
        }
    }
    drop(hidden);
    screen::print_line("")?;
    if is_interrupted {
        return Err(Failure::silent(INTERRUPTED));
    }
    String::from_utf8(typed).map_err(|error| Failure::new(Code::Error, error))
}

/// Reads a line of standard input, without the line break.
pub(crate) fn read_line() -> Result<String, Failure> {
    let mut line = String::new();
    io::stdin().lock().read_line(&mut line).map_err(|error| Failure::new(Code::Error, error))?;
    Ok(line.trim_end_matches(['\n', '\r']).to_owned())
}

/// Hides the typed text until this is dropped. Ctrl-C ends the line instead of the process, because otherwise
/// the terminal would not show typed text afterwards.
struct Hidden(Option<rustix::termios::Termios>);

impl Hidden {
    fn begin() -> Self {
        let stdin = io::stdin();
        let before = stdin.is_terminal().then(|| tcgetattr(&stdin).ok()).flatten();
        if let Some(before) = &before {
            let mut hidden = before.clone();
            hidden.local_modes.remove(LocalModes::ECHO | LocalModes::ISIG);
            hidden.special_codes[SpecialCodeIndex::VEOL] = CTRL_C;
            // If the terminal does not support this, the text is visible, as in other programs.
            let _set = tcsetattr(&stdin, OptionalActions::Flush, &hidden);
        }
        Self(before)
    }
}

impl Drop for Hidden {
    fn drop(&mut self) {
        if let Some(before) = &self.0 {
            let _set = tcsetattr(io::stdin(), OptionalActions::Now, before);
        }
    }
}
