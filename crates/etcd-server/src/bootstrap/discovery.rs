//! Selects the mechanism that finds the initial members, from the discovery flags.

use std::path::PathBuf;
use std::sync::Arc;

use etcd_bootstrap::Mechanism;
use etcd_config::Discovery;
use etcd_discovery::{User, V2Options, V3Options};
use etcd_net::Resolver;

use crate::bootstrap::BootstrapSettings;
use crate::start_error::StartError;

/// Returns the mechanism for the flags. `etcd_config` has already refused flags that exclude each other.
///
/// # Errors
/// [`StartError`] if the certificates or the name server cannot be used.
pub(crate) async fn mechanism(settings: &BootstrapSettings) -> Result<Mechanism, StartError> {
    let Discovery {
        url,
        proxy,
        // The only accepted value is `exit`.
        fallback: _,
        token,
        endpoints,
        dial_timeout,
        request_timeout,
        keepalive_time,
        keepalive_timeout,
        insecure_transport,
        insecure_skip_tls_verify,
        cert,
        key,
        cacert,
        user,
        password,
        srv,
        srv_name,
        srv_nameserver,
    } = &settings.discovery;
    let tls = || client_tls(cert, key, cacert, *insecure_skip_tls_verify);
    if !url.is_empty() {
        let mut options = V2Options::new(url);
        options.proxy = (!proxy.is_empty()).then(|| proxy.expose().to_owned());
        if url.starts_with("https:") {
            options.tls = Some(tls()?);
        }
        return Ok(Mechanism::DiscoveryV2(options));
    }
    if !endpoints.is_empty() {
        let mut options = V3Options::new(token, endpoints.iter().cloned());
        options.dial_timeout = *dial_timeout;
        options.request_timeout = *request_timeout;
        options.keepalive_time = *keepalive_time;
        options.keepalive_timeout = *keepalive_timeout;
        // Any file for TLS means TLS. Source: etcd `client/v3/config.go`, `newTLSConfig`.
        let has_file = [cert, key, cacert].iter().any(|file| !file.is_empty());
        let has_https = endpoints.iter().any(|endpoint| endpoint.starts_with("https://"));
        if has_file || has_https || !insecure_transport {
            options.tls = Some(tls()?);
        }
        let (user, password) = match user.expose().split_once(':') {
            Some((user, password_part)) if password.is_empty() => (user, password_part),
            _ => (user.expose(), password.expose()),
        };
        options.user = (!user.is_empty())
            .then(|| User::Password { name: user.to_owned(), password: password.to_owned() });
        return Ok(Mechanism::DiscoveryV3(options));
    }
    if srv.is_empty() {
        return Ok(Mechanism::Static);
    }
    let mut options = etcd_dns::Options::new(&settings.name, srv, settings.peer_urls.clone());
    options.suffix.clone_from(srv_name);
    let resolver = match srv_nameserver.as_str() {
        "" => Resolver::system(),
        server => Resolver::at(server).await?,
    };
    Ok(Mechanism::Dns { options, resolver })
}

fn client_tls(
    cert: &str,
    key: &str,
    cacert: &str,
    skip_verify: bool,
) -> Result<Arc<etcd_tls::Tls>, StartError> {
    let file = |path: &str| (!path.is_empty()).then(|| PathBuf::from(path));
    let pair = match (file(cert), file(key)) {
        (Some(cert), Some(key)) => Some(etcd_tls::Pair { cert, key }),
        (None, None) => None,
        _ => return Err(StartError::HalfDiscoveryPair),
    };
    let options = etcd_tls::Options {
        client: pair,
        trusted_ca: file(cacert),
        skip_verify,
        ..etcd_tls::Options::default()
    };
    let tls = etcd_tls::Tls::load(options).map_err(StartError::DiscoveryTls)?;
    // This reads the certificates of the system, if they are needed.
    tls.client_config().map_err(StartError::DiscoveryTls)?;
    Ok(tls)
}
