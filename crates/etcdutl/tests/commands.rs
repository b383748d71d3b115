//! Tests of the program with files of etcd 3.5 to 3.7. The expected output is that of Go's tools.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::fs;
use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures");
const BACKUP: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/etcd-3.5.30.db");

/// The status of the backup and the hash of its keys, as printed by Go's etcdutl 3.6 and etcd 3.5.
const STATUS: &str = "de4e533c, 43, 40, 25 kB, \n";
const HASH: &str = "2243327389, 43, 20\n";

fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_etcdutl"));
    command.args(arguments);
    command
}

/// Returns exit code, standard output and standard error.
fn run(arguments: &[&str]) -> (i32, String, String) {
    let output = command(arguments).output().unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

fn ok(arguments: &[&str]) -> String {
    let (code, stdout, stderr) = run(arguments);
    assert_eq!(code, 0, "{arguments:?}: {stderr}");
    stdout
}

#[track_caller]
fn check_error(arguments: &[&str], code: i32, text: &str) {
    assert_eq!(run(arguments), (code, String::new(), format!("Error: {text}\n")), "{arguments:?}");
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn database(data_dir: &Path) -> PathBuf {
    data_dir.join("member/snap/db")
}

fn restore(data_dir: &Path, more: &[&str]) {
    ok(&[&["snapshot", "restore", BACKUP, "--data-dir", text(data_dir)], more].concat());
}

#[test]
fn the_status_is_printed_in_every_format() {
    let status = ["snapshot", "status", BACKUP];
    assert_eq!(ok(&status), STATUS);
    let json = "{\"hash\":3729675068,\"revision\":43,\"totalKey\":40,\"totalSize\":24576,\"version\":\"\"}\n";
    assert_eq!(ok(&[&status[..], &["-w", "json"]].concat()), json);
    let fields =
        "\"Hash\" : 3729675068\n\"Revision\" : 43\n\"Keys\" : 40\n\"Size\" : 24576\n\"Version\" : \n";
    assert_eq!(ok(&[&status[..], &["--write-out=fields"]].concat()), fields);
    let table = ok(&[&["-w=table"], &status[..]].concat());
    assert_eq!(table.lines().nth(3).unwrap(), "│ de4e533c │       43 │         40 │      25 kB │         │");
    assert_eq!(ok(&["hashkv", BACKUP]), HASH);
    let json = "{\"hash\":2243327389,\"hashRevision\":43,\"compactRevision\":20}\n";
    assert_eq!(ok(&["hashkv", BACKUP, "--write-out=json"]), json);
}

#[test]
fn a_backup_and_its_restored_member_have_the_same_usage() {
    let printed = ok(&["usage", BACKUP, "-w", "json"]);
    let usage: serde_json::Value = serde_json::from_str(&printed).unwrap();
    assert_eq!([&usage["revision"], &usage["total"]["keys"]], [43, 40], "as in the status: {usage}");
    let scratch = tempfile::tempdir().unwrap();
    let data_dir = scratch.path().join("member");
    restore(&data_dir, &[]);
    assert_eq!(ok(&["usage", text(&data_dir), "-w", "json"]), printed);

    let total = |more: &[&str]| {
        let table = ok(&[&["usage", BACKUP], more].concat());
        let row = table.lines().find(|line| line.contains("total of")).unwrap();
        row.split('│').nth(2).unwrap().trim().to_owned()
    };
    assert_eq!([total(&["--top=1"]), total(&["--prefix=missing"])], ["40", "0"]);
    check_error(&["usage", BACKUP, "-w", "fields"], 4, "the output formats of usage are table and json");
}

#[test]
fn errors_have_the_exit_codes_of_go() {
    let one = "snapshot status requires exactly one argument";
    check_error(&["snapshot", "status"], 128, one);
    check_error(&["snapshot", "restore"], 128, "snapshot restore requires exactly one argument");
    check_error(
        &["snapshot", "restore", BACKUP, "--bump-revision=5"],
        128,
        "--mark-compacted required if --revision-bump > 0",
    );
    check_error(&["snapshot", "status", BACKUP, "-wxml"], 4, "unsupported output format");
    check_error(&["hashkv"], 1, "accepts 1 arg(s), received 0");
    check_error(&["hashkv", BACKUP, "--rev=44"], 1, "mvcc: required revision is a future revision");
    check_error(&["hashkv", BACKUP, "--rev=19"], 1, "mvcc: required revision has been compacted");
    check_error(&["defrag"], 1, "required flag(s) \"data-dir\" not set");
    check_error(
        &["migrate", "--data-dir=x", "--target-version=3"],
        128,
        "wrong target version format, expected \"X.Y\", got \"3\"",
    );
    check_error(
        &["migrate", "--data-dir=x", "--target-version=3.4"],
        128,
        "target version \"3.4\" not supported. Minimal \"3.5\"",
    );
    let (code, _, stderr) = run(&["snapshot", "restore", BACKUP, "--name=other", "--data-dir=none"]);
    let expected = "Error: couldn't find local name \"other\" in the initial cluster configuration\n";
    assert_eq!((code, stderr.as_str()), (1, expected));
}

#[test]
fn a_restored_member_has_the_keys_of_the_backup() {
    let directory = tempfile::tempdir().unwrap();
    let (plain, bumped) = (directory.path().join("plain"), directory.path().join("bumped"));
    restore(&plain, &[]);
    assert_eq!(ok(&["hashkv", text(&database(&plain))]), HASH);
    restore(&bumped, &["--bump-revision=1000", "--mark-compacted"]);
    assert_eq!(ok(&["hashkv", text(&database(&bumped))]).split(", ").nth(1), Some("1043"));

    // A database can also be restored, but it has no checksum.
    let again = directory.path().join("again");
    let file = database(&plain);
    let arguments = ["snapshot", "restore", text(&file), "--data-dir", text(&again)];
    check_error(&arguments, 1, "snapshot missing hash but --skip-hash-check=false");
    ok(&[&arguments[..], &["--skip-hash-check"]].concat());
    assert_eq!(ok(&["hashkv", text(&database(&again))]), HASH);
}

#[test]
fn backups_of_later_versions_are_restored() {
    for (name, status, hash) in [
        ("etcd-3.6.db", "4b6d43e, 6, 2, 20 kB, 3.6.0\n", "2450235489, 6, 3\n"),
        ("etcd-3.7.db", "c70f26fb, 152, 151, 37 kB, 3.7.0\n", "2927973854, 152, -1\n"),
    ] {
        let (backup, data_dir) = (format!("{FIXTURES}/{name}"), tempfile::tempdir().unwrap());
        assert_eq!(ok(&["snapshot", "status", &backup]), status);
        ok(&["snapshot", "restore", &backup, "--data-dir", text(data_dir.path())]);
        assert_eq!(ok(&["hashkv", text(&database(data_dir.path()))]), hash);
    }
}

/// The fixture lacks most of the zeros at the end of its log and its database.
#[test]
fn a_member_of_etcd_3_7_is_converted_and_converted_back() {
    let directory = tempfile::tempdir().unwrap();
    let (fixture, data_dir) = (Path::new(FIXTURES).join("etcd-3.7"), directory.path());
    for file in tree(&fixture).iter().filter(|path| path.is_file()) {
        let copy = data_dir.join(file.strip_prefix(&fixture).unwrap());
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(file, copy).unwrap();
    }
    let file = database(data_dir);
    assert_eq!(ok(&["snapshot", "status", text(&file)]), "20de2e35, 154, 153, 49 kB, 3.7.0\n");
    for to in ["--to=rust", "--to=go"] {
        ok(&["convert", to, "--data-dir", text(data_dir)]);
        assert_eq!(ok(&["hashkv", text(&file)]), "1824720010, 154, 20\n", "{to}");
    }
}

#[test]
fn a_damaged_backup_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let mut backup = fs::read(BACKUP).unwrap();
    backup[9000] ^= 1;
    let file = directory.path().join("damaged.db");
    fs::write(&file, &backup).unwrap();
    let data_dir = directory.path().join("data");
    let arguments = ["snapshot", "restore", text(&file), "--data-dir", text(&data_dir)];
    let (code, _, stderr) = run(&arguments);
    assert_eq!(code, 1);
    assert!(stderr.starts_with("Error: expected sha256 ["), "{stderr}");
    assert!(!data_dir.exists());
}

#[test]
fn a_member_is_converted_and_converted_back() {
    let directory = tempfile::tempdir().unwrap();
    let data_dir = directory.path().join("data");
    let convert = |to: &str, more: &[&str]| {
        let to = format!("--to={to}");
        run(&[&["convert", &to, "--data-dir", text(&data_dir)], more].concat())
    };
    let (code, _, stderr) = convert("rust", &[]);
    assert_eq!(
        (code, stderr.ends_with("has no database\n"), data_dir.exists()),
        (0, true, false),
        "{stderr}"
    );
    restore(&data_dir, &[]);
    let (code, _, stderr) = convert("rust", &[]);
    assert_eq!((code, stderr.ends_with("already has the type \"rust\"\n")), (0, true), "{stderr}");

    assert_eq!(convert("go", &["--target-version=3.5"]).0, 0);
    // Go's etcd 3.5 needs this file to find the position in the log.
    assert!(data_dir.join("member/snap/0000000000000001-0000000000000001.snap").exists());
    assert_eq!(ok(&["hashkv", text(&database(&data_dir))]), HASH);
    let (code, _, stderr) = run(&["migrate", "--target-version=3.6", "--data-dir", text(&data_dir)]);
    assert_eq!(
        (code, stderr.as_str()),
        (0, "updated storage version\t{\"new-storage-version\": \"3.6.0\"}\n")
    );
    ok(&["defrag", "--data-dir", text(&data_dir)]);
    let status = ok(&["snapshot", "status", text(&database(&data_dir))]);
    assert!(status.ends_with("kB, 3.6.0\n"), "{status}");

    assert_eq!(convert("rust", &[]).0, 0);
    ok(&["defrag", "--data-dir", text(&data_dir)]);
    assert_eq!(ok(&["hashkv", text(&database(&data_dir))]), HASH);
    let kept = fs::read_dir(&data_dir).unwrap().map(|entry| entry.unwrap().path());
    let hashes: Vec<_> = kept.map(|path| ok(&["hashkv", text(&path.join("snap/db"))])).collect();
    assert_eq!(hashes, [HASH; 3], "the new member and the two old ones");
}

/// Source: the restore command in Kubernetes' documentation, and etcd 3.7.1 `tests/e2e/utl_migrate_test.go`.
#[test]
fn command_lines_and_texts_of_scripts_work() {
    let directory = tempfile::tempdir().unwrap();
    let data_dir = directory.path().join("data");
    ok(&["--data-dir", text(&data_dir), "snapshot", "restore", BACKUP]);
    ok(&["--to", "go", "--target-version=3.7", "convert", "--data-dir", text(&data_dir)]);
    for (version, expected) in [
        ("3.7", "updated storage version\t{\"new-storage-version\": \"3.7.0\"}\n"),
        ("3.7", "storage version up-to-date\t{\"storage-version\": \"3.7\"}\n"),
        ("3.8", "forcefully set storage version\t{\"storage-version\": \"3.8\"}\n"),
        ("3.a", "Error: failed to parse target version: strconv.ParseInt: parsing \"a\": invalid syntax\n"),
    ] {
        let (_, _, stderr) =
            run(&["migrate", "--force", "--target-version", version, "--data-dir", text(&data_dir)]);
        assert_eq!(stderr, expected);
    }
}

/// The texts are those of etcdutl 3.7.1. etcd's `tests/e2e` waits for them.
#[test]
fn finished_work_is_reported_with_the_texts_of_go() {
    let directory = tempfile::tempdir().unwrap();
    let check = |arguments: &[&str], expected: &str| {
        let (code, stdout, stderr) = run(&[arguments, &["--data-dir", text(directory.path())]].concat());
        assert!(code == 0 && stdout.is_empty() && stderr.starts_with(expected), "{arguments:?}: {stderr}");
        stderr
    };
    let added =
        "added member\t{\"cluster-id\": \"cdf818194e3a8c32\", \"added-peer-id\": \"8e9e05c52164694d\", ";
    assert!(check(&["snapshot", "restore", BACKUP], added).contains("\nrestored snapshot\t"));
    check(&["defrag"], "finished defragmenting directory\t{\"path\": ");
    check(&["convert", "--to=go"], "converted ");
    check(
        &["migrate", "--target-version=3.5"],
        "storage version up-to-date\t{\"storage-version\": \"3.5\"}\n",
    );
    let forced = "forcefully set storage version\t{\"storage-version\": \"3.8\"}\n";
    check(&["migrate", "--target-version=3.8", "--force"], forced);
}

/// Kills the program after its first change in the data directory, and after later ones.
#[test]
fn a_killed_restore_leaves_a_complete_member_or_none() {
    let directory = tempfile::tempdir().unwrap();
    let data_dir = directory.path().join("data");
    for sign in ["", "member.unfinished", "member.unfinished/wal", "member.unfinished/snap/db", "member"] {
        let mut command = command(&["snapshot", "restore", BACKUP, "--data-dir", text(&data_dir)]);
        let mut child = command.stderr(Stdio::null()).spawn().unwrap();
        while !data_dir.join(sign).exists() && child.try_wait().unwrap().is_none() {
            std::thread::yield_now();
        }
        child.kill().unwrap();
        child.wait().unwrap();
        if data_dir.join("member").exists() {
            assert_eq!(ok(&["hashkv", text(&database(&data_dir))]), HASH, "{sign}");
            fs::remove_dir_all(&data_dir).unwrap();
        }
    }
    restore(&data_dir, &[]);
    assert_eq!(ok(&["hashkv", text(&database(&data_dir))]), HASH);
}

#[test]
fn there_is_a_script_for_each_shell() {
    for shell in ["bash", "zsh", "fish", "powershell"] {
        assert!(ok(&["completion", shell]).contains("bump-revision"), "{shell}");
    }
    let help = ok(&["snapshot", "restore", "--help"]);
    assert!(help.contains("--bump-revision") && help.ends_with('\n') && !help.ends_with("\n\n"), "{help}");
}

/// Returns a directory with everything in it.
fn tree(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| tree(&path)).chain([path.to_owned()]).collect()
}

#[test]
fn root_leaves_all_files_to_the_user_of_the_server() {
    const SERVICE: u32 = 65534;
    if !rustix::process::geteuid().is_root() {
        eprintln!("NOT TESTED: only root can change the owner of files");
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let data_dir = directory.path().join("data");
    fs::create_dir(&data_dir).unwrap();
    chown(&data_dir, Some(SERVICE), Some(SERVICE)).unwrap();
    restore(&data_dir, &[]);
    let place = ["--data-dir", text(&data_dir)];
    for command in [
        &["defrag"][..],
        &["convert", "--to=go"],
        &["defrag"],
        &["migrate", "--target-version=3.6"],
        &["convert", "--to=rust"],
    ] {
        ok(&[command, &place].concat());
        for path in tree(&data_dir) {
            let file = path.metadata().unwrap();
            assert_eq!((file.uid(), file.gid()), (SERVICE, SERVICE), "{command:?}: {}", path.display());
        }
        assert_eq!(ok(&["hashkv", text(&database(&data_dir))]), HASH);
    }
}
