//! The command line of the process, for pages that show it.

/// Returns the command line of the process without secrets.
pub fn command_line() -> Vec<String> {
    without_secrets(std::env::args())
}

/// Flags whose values can contain a password. The cluster token is one for the autopilot.
const SECRET_FLAGS: [&str; 4] =
    ["discovery-password", "discovery-user", "discovery-proxy", "initial-cluster-token"];

fn without_secrets(arguments: impl Iterator<Item = String>) -> Vec<String> {
    let mut is_value = false;
    let hidden = arguments.map(|argument| {
        if std::mem::take(&mut is_value) {
            return "***".to_owned();
        }
        let flag = argument.trim_start_matches('-');
        let (name, value) = flag.split_once('=').map_or((flag, None), |(name, value)| (name, Some(value)));
        if !argument.starts_with('-') || !SECRET_FLAGS.contains(&name) {
            return argument;
        }
        is_value = value.is_none();
        value.map_or_else(|| argument.clone(), |_| format!("--{name}=***"))
    });
    hidden.collect()
}

#[cfg(test)]
mod tests {
    use super::without_secrets;

    #[test]
    fn secrets_are_not_in_the_command_line() {
        let given =
            "etcd --name=a --discovery-user=u:p --discovery-password p -discovery-proxy=http://u:p@h data";
        let shown = without_secrets(given.split(' ').map(str::to_owned)).join(" ");
        let expected =
            "etcd --name=a --discovery-user=*** --discovery-password *** --discovery-proxy=*** data";
        assert_eq!(shown, expected);
    }
}
