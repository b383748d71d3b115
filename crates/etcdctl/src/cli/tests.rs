use std::time::Duration;

use etcd_cli::{Code, Failure};

use super::*;

fn parse_line(line: &str, environment: &[(&str, &str)]) -> Result<Cli, CommandLineError> {
    let environment: Vec<(String, String)> =
        environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    parse(std::iter::once("etcdctl").chain(line.split_whitespace()).map(OsString::from), &environment)
}

fn global(line: &str, environment: &[(&str, &str)]) -> Global {
    parse_line(line, environment).unwrap().global
}

#[test]
fn the_definition_is_valid() {
    definition().debug_assert();
}

#[test]
fn options_are_parsed_like_in_go() {
    let options = global("--hex get a -wjson --endpoints a:1,b:1 --debug=false --insecure-transport=f", &[]);
    assert_eq!(options.endpoints, ["a:1", "b:1"]);
    assert_eq!((options.write_out.as_str(), options.hex, options.insecure_transport), ("json", true, false));
    let options = global("get a --dial-timeout=1m30s --dial-timeout 3s --max-recv-bytes=0x10", &[]);
    assert_eq!((options.dial_timeout, options.max_recv_bytes), (Duration::from_secs(3), 16));
    assert_eq!(global("get a --user -x", &[]).user, "-x");
    assert_eq!(global("get a", &[]).endpoints, ["127.0.0.1:2379"]);
    // Commands can be abbreviated.
    assert!(matches!(parse_line("endp stat", &[]).unwrap().command, Command::Endpoint(_)));
}

/// etcdctl 3.7.1 accepts the first four lines.
#[test]
fn options_can_stand_before_their_command() {
    let parsed = |line: &str| format!("{:?}", parse_line(line, &[]).expect(line));
    for (line, usual) in [
        ("--rev=2 get a", "get a --rev=2"),
        ("--hex --order ASCEND -w json get a", "get a --hex --order ASCEND -w json"),
        (
            "--peer-urls http://a:1 member --learner=true add x",
            "member add x --learner --peer-urls http://a:1",
        ),
        (
            "--endpoints a:1 endpoint --cluster status --endpoints b:1",
            "endpoint status --cluster --endpoints a:1,b:1",
        ),
        ("--prefix watch a -- echo get", "watch a --prefix -- echo get"),
    ] {
        assert_eq!(parsed(line), parsed(usual));
    }
}

/// All options are parsed behind the last command, so those of a group must be valid there.
#[test]
fn the_options_of_groups_belong_to_all_their_commands() {
    fn check(command: &clap::Command) {
        assert!(
            !command.has_subcommands() || command.get_arguments().all(clap::Arg::is_global_set),
            "{command}"
        );
        command.get_subcommands().for_each(check);
    }
    check(&definition());
}

#[test]
fn variables_set_options() {
    let options =
        global("get a", &[("ETCDCTL_ENDPOINTS", "a:1,b:1"), ("ETCDCTL_HEX", "1"), ("ETCDCTL_USER", "")]);
    assert_eq!((options.endpoints, options.hex), (vec!["a:1".to_owned(), "b:1".to_owned()], true));
    assert_eq!(options.user, "");
    let options = global("get a", &[("ETCDCTL_COMMAND_TIMEOUT", "9s"), ("ETCDCTL_API", "3")]);
    assert_eq!(options.command_timeout, Some(Duration::from_secs(9)));
}

#[test]
fn a_variable_sets_an_option_that_the_commands_of_a_group_share() {
    let parse = |line: &str| format!("{:?}", parse_line(line, &[("ETCDCTL_CLUSTER", "true")]));
    for command in ["health", "status", "hashkv"] {
        assert!(parse(&format!("endpoint {command}")).contains("cluster: true"), "{command}");
    }
    // This option belongs to one command.
    assert!(parse("defrag").contains("cluster: false"));
    assert!(parse("get a").starts_with("Ok"));
    let conflict = parse("endpoint health --cluster");
    assert!(conflict.contains("ETCDCTL_CLUSTER is shadowed"), "{conflict}");
}

#[test]
fn errors_have_gos_texts() {
    let set = &[("ETCDCTL_ENDPOINTS", "a:1")][..];
    for (line, environment, text) in [
        ("get a --wrong", &[][..], "unknown flag: --wrong"),
        ("put a -1", &[], "unknown shorthand flag: '1' in -1"),
        ("foo", &[], "unknown command \"foo\" for \"etcdctl\"\nRun 'etcdctl --help' for usage."),
        (
            "get a --limit=abc",
            &[],
            "invalid argument \"abc\" for \"--limit\" flag: strconv.ParseInt: parsing \"abc\": invalid syntax",
        ),
        (
            "get a --endpoints=b:1",
            set,
            "conflicting environment variable ETCDCTL_ENDPOINTS is shadowed by corresponding command-line flag (either \
             unset environment variable or disable flag)",
        ),
        ("get a", &[("ETCDCTL_API", "2")], "ETCDCTL_API must be 3 or unset: the v2 API is not supported"),
    ] {
        let error = parse_line(line, environment).unwrap_err();
        assert_eq!(error, CommandLineError::Invalid(Failure::new(Code::Error, text)), "{line}");
    }
}

#[test]
fn help_lists_all_commands_and_no_secret() {
    let help = |line: &str| match parse_line(line, &[("ETCDCTL_PASSWORD", "s3cret")]) {
        Err(CommandLineError::Help(text)) => text,
        other => panic!("{line}: {other:?}"),
    };
    let text = help("");
    for command in definition().get_subcommands() {
        assert!(text.contains(&format!("\n  {} ", command.get_name())), "{}\n{text}", command.get_name());
    }
    assert!(help("lease").contains("keep-alive"));
    assert!(help("lease foo").contains("keep-alive"), "an unknown command of a group is not an error");
    for line in ["--help", "get --help", "user add --help"] {
        assert!(!help(line).contains("s3cret"), "{line}");
    }
}
