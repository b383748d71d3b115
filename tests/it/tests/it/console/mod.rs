//! Tests `etcdctl console` in headless Chromium.

mod million;

use etcd_it::{Browser, Ctl, Running, cluster, runtime, start};
use etcd_proto::etcdserverpb::kv_client::KvClient;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{PutRequest, RequestOp, TxnRequest};

/// A key that would run a script if it was parsed as HTML.
const SCRIPT: &str = "<script>document.title='harmed'</script>";

/// Starts the console. Returns the process and the printed URL.
fn serve(ctl: &Ctl, more: &[&str]) -> (Running, String) {
    let mut console = ctl.spawn(&[&["console"], more].concat());
    let address = console.output_until("\n").trim().to_owned();
    (console, address)
}

/// Writes keys in transactions.
fn fill(url: &str, keys: impl Iterator<Item = String>) {
    runtime().block_on(async {
        let mut client = KvClient::connect(url.to_owned()).await.unwrap();
        let keys: Vec<String> = keys.collect();
        for part in keys.chunks(128) {
            let put = |key: &String| PutRequest { key: key.clone().into(), ..PutRequest::default() };
            let success =
                part.iter().map(|key| RequestOp { request: Some(Request::RequestPut(put(key))) }).collect();
            let response = client.txn(TxnRequest { success, ..TxnRequest::default() }).await.unwrap();
            assert!(response.into_inner().succeeded);
        }
    });
}

/// Returns the script that finds a row of the key tree by its text.
fn row(text: &str) -> String {
    format!("[...document.querySelectorAll('.row')].find((row) => row.innerText.startsWith(\"{text}\"))")
}

#[test]
fn the_console_shows_changes_of_the_cluster() {
    let Some(mut browser) = Browser::open() else { return };
    let mut cluster = start(cluster(3));
    cluster.wait_for_names();
    let urls = cluster.client_urls();
    let ctl = Ctl::ours(&urls);
    let many = (0..50).flat_map(|folder| (0..400).map(move |key| format!("/many/{folder:02}/{key}")));
    fill(&urls[0], many);
    let large = "long text ".repeat(100_000);
    let response = ctl.run_with_input(&["put", "large"], &large);
    assert_eq!(response.code, Some(0), "{response:?}");
    assert_eq!(ctl.ok(&["put", SCRIPT, "<img src=x onerror=\"document.title='harmed'\">"]), "OK\n");

    let (_console, address) = serve(&ctl, &[]);
    browser.go(&address);
    browser.wait_for(
        "document.querySelectorAll('.member').length === 3 && document.querySelector('[data-state=leader]')",
    );
    assert_eq!(browser.run("location.hash"), "#/cluster", "the token was removed from the URL");

    // The page shows the sizes of folders, but only contains the keys of open ones.
    browser.run("location.hash = '#/keys'; window.isSamePage = true");
    browser.wait_for(&format!("{}?.innerText.includes('20,000')", row("/many/")));
    browser.run(&format!("{}.click()", row("/many/")));
    browser.wait_for(&row("49/"));
    browser.run(&format!("{}.click()", row("07/")));
    browser.wait_for(&row("More"));
    assert_eq!(browser.run("document.querySelectorAll('.row').length < 200"), true);

    // The page shows keys and values that another client writes.
    assert_eq!(ctl.ok(&["put", "elsewhere", "one"]), "OK\n");
    browser.wait_for(&row("elsewhere"));
    browser.run(&format!("{}.click()", row("elsewhere")));
    browser.wait_for("document.querySelector('pre')?.innerText === 'one'");
    assert_eq!(ctl.ok(&["put", "elsewhere", "two"]), "OK\n");
    browser.wait_for("document.querySelector('pre')?.innerText === 'two'");
    browser.wait_for("document.querySelectorAll('.versions li').length === 2");

    // The page only contains a part of a large value.
    browser.run(&format!("{}.click()", row("large")));
    browser.wait_for("document.querySelector('pre')?.innerText.startsWith('long text')");
    assert_eq!(browser.run("document.querySelector('pre').innerText.length < 100000"), true);

    // Names and values are not parsed as HTML.
    browser.run(&format!("{}.click()", row("<script>")));
    browser.wait_for(&row("script>"));
    browser.run(&format!("{}.click()", row("script>")));
    browser.wait_for("document.querySelector('pre')?.innerText.startsWith('<img src=x')");
    assert_eq!(browser.run("document.querySelector('article h1').innerText"), SCRIPT);
    assert_eq!(browser.run("document.scripts.length === 1 && !document.title.includes('harmed')"), true);

    let lease = ctl.json(&["lease", "grant", "3600"])["ID"].as_i64().unwrap();
    browser.run("location.hash = '#/leases'");
    browser.wait_for(&format!("document.body.innerText.includes('{lease:x}')"));

    browser.run("location.hash = '#/usage//many/'");
    browser.wait_for("document.querySelector('h1').innerText.includes('20,000 keys below /many/')");
    assert_eq!(browser.run("document.querySelectorAll('.usage tbody tr').length"), 50);

    browser.run("location.hash = '#/cluster'");
    cluster.kill(1).unwrap();
    browser.wait_for("document.querySelector('[data-state=down] h3')?.innerText === 'infra1'");
    assert_eq!(browser.run("window.isSamePage"), true, "the page was not reloaded");

    rejects_other_sites(&mut browser, &urls[0], &address);
    writes_if_allowed(&mut browser, &ctl);
}

/// Calls the console from the page of another site. A different port counts as another site.
fn rejects_other_sites(browser: &mut Browser, other: &str, address: &str) {
    let (console, token) = address.split_once("#token=").unwrap();
    let send = |options: &str| {
        format!(
            "fetch('{console}api/options', {{ {options} }}).then((answer) => answer.text(), () => 'refused')"
        )
    };
    let with_token = send(&format!("headers: {{ 'x-console-token': '{token}' }}"));
    assert_eq!(browser.run(&with_token).as_str().map(|text| text.contains("allows_writes")), Some(true));
    browser.go(&format!("{other}/version"));
    assert_eq!(browser.run(&with_token), "refused");
    assert_eq!(browser.run(&send("mode: 'no-cors'")), "refused");
    // These requests were blocked by the browser. The console rejects them as well.
    let agent = ureq::Agent::config_builder().http_status_as_error(false).build().new_agent();
    for (origin, token, status) in
        [(other, token, 403), ("null", token, 403), (&console[..console.len() - 1], "", 401)]
    {
        let request = agent.get(format!("{console}api/options")).header("origin", origin);
        let response = request.header("x-console-token", token).call().unwrap();
        assert_eq!(response.status(), status, "{origin}");
    }
    // Its own page cannot write without --allow-writes.
    let request = agent.post(format!("{console}api/write")).header("origin", &console[..console.len() - 1]);
    let request = request.header("x-console-token", token).content_type("application/json");
    let mut response = request.send(r#"{"key": "a2V5", "value": "a2V5", "seen": 0}"#).unwrap();
    assert_eq!(response.status(), 403);
    assert!(response.body_mut().read_to_string().unwrap().contains("--allow-writes"));
}

/// Writes and deletes keys on the page of a console with `--allow-writes`.
fn writes_if_allowed(browser: &mut Browser, ctl: &Ctl) {
    let (_console, address) = serve(ctl, &["--allow-writes"]);
    browser.go(&address);
    browser.run("location.hash = '#/keys/elsewhere'");
    let button = |text: &str| {
        format!(
            "[...document.querySelectorAll('.detail button')].find((button) => button.innerText.startsWith('{text}'))"
        )
    };
    browser.wait_for(&button("Edit"));
    browser.run(&format!("{}.click()", button("Edit")));
    browser.run(
        "document.querySelector('textarea').value = 'three'; document.querySelector('form').requestSubmit()",
    );
    browser.wait_for("document.querySelector('pre')?.innerText === 'three'");
    assert_eq!(ctl.ok(&["get", "elsewhere", "--print-value-only"]), "three\n");
    browser.run(&format!("{}.click()", button("Delete")));
    browser.run(&format!("{}.click()", button("Delete this key?")));
    browser.wait_for("document.querySelector('article .about')?.innerText.startsWith('Deleted')");
    assert_eq!(ctl.ok(&["get", "elsewhere"]), "");
}
