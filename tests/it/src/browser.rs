//! Controls a headless browser.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};

use etcd_testkit::wait_until;
use serde_json::{Value, json};

use crate::{DEADLINE, Scratch, foreign};

/// Chromium with one page. It is controlled with the DevTools protocol over a pipe, and stops when this is
/// dropped.
#[derive(Debug)]
pub struct Browser {
    child: Child,
    requests: ChildStdin,
    messages: Receiver<Value>,
    session: Value,
    last_id: u64,
    _profile: Scratch,
}

/// The protocol uses the file descriptors 3 and 4. The shell creates them from its standard input and output.
const SHELL: &str = r#"exec "$0" "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#;

impl Browser {
    /// Starts the browser. Returns `None` if it is not installed, see [`foreign`].
    ///
    /// # Panics
    /// If it does not start.
    #[must_use]
    pub fn open() -> Option<Self> {
        let chromium = foreign("chromium")?;
        let profile = Scratch::new();
        let mut child = Command::new("sh")
            .args(["-c", SHELL])
            .arg(chromium)
            .args([
                "--headless",
                "--no-sandbox",
                "--disable-gpu",
                "--no-first-run",
                "--remote-debugging-pipe",
            ])
            .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
            .arg(format!("--user-data-dir={}", profile.text("profile")))
            .arg("about:blank")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a shell can be run");
        let requests = child.stdin.take().expect("its input is a pipe");
        let responses = BufReader::new(child.stdout.take().expect("its output is a pipe"));
        let (sender, messages) = channel();
        std::thread::spawn(move || {
            let parsed =
                responses.split(0).map_while(Result::ok).map_while(|text| serde_json::from_slice(&text).ok());
            for message in parsed {
                if sender.send(message).is_err() {
                    return;
                }
            }
        });
        let mut browser =
            Self { child, requests, messages, session: Value::Null, last_id: 0, _profile: profile };
        let page = browser.ask("Target.createTarget", json!({ "url": "about:blank" }))["targetId"].clone();
        let attached = browser.ask("Target.attachToTarget", json!({ "targetId": page, "flatten": true }));
        browser.session = attached["sessionId"].clone();
        Some(browser)
    }

    /// Opens a URL and waits until the page is loaded.
    ///
    /// # Panics
    /// If the page cannot be loaded.
    pub fn go(&mut self, url: &str) {
        let response = self.ask("Page.navigate", json!({ "url": url }));
        assert_eq!(response["errorText"], Value::Null, "{url}");
        self.wait_for("document.readyState === 'complete' && location.href !== 'about:blank'");
    }

    /// Evaluates a JavaScript expression on the page. If the result is a promise, waits for it.
    ///
    /// # Panics
    /// If the expression throws an error or does not finish before the deadline.
    pub fn run(&mut self, expression: &str) -> Value {
        let request = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let response = self.ask("Runtime.evaluate", request);
        assert_eq!(response["exceptionDetails"], Value::Null, "{expression}");
        response["result"]["value"].clone()
    }

    /// Waits until a JavaScript expression is true.
    ///
    /// # Panics
    /// If it is not true before the deadline. The message contains the text of the page.
    pub fn wait_for(&mut self, expression: &str) {
        let is_true = format!("Boolean({expression})");
        let reached = wait_until(expression, DEADLINE, || {
            if self.run(&is_true) == Value::Bool(true) {
                return Ok(());
            }
            Err(self.run("document.body?.innerText ?? ''").as_str().unwrap_or_default().to_owned())
        });
        reached.unwrap_or_else(|error| panic!("{error}"));
    }

    fn ask(&mut self, method: &str, parameters: Value) -> Value {
        self.last_id += 1;
        let mut request = json!({ "id": self.last_id, "method": method, "params": parameters });
        if !self.session.is_null() {
            request["sessionId"] = self.session.clone();
        }
        write!(self.requests, "{request}\0").expect("the browser runs");
        loop {
            let message = self.messages.recv_timeout(DEADLINE);
            let mut message = message.unwrap_or_else(|error| panic!("{method}: {error}"));
            if message["id"] == self.last_id {
                assert_eq!(message["error"], Value::Null, "{method}");
                return message["result"].take();
            }
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // An error means that it has already exited.
        let _ended = self.child.kill();
        let _ended = self.child.wait();
    }
}
