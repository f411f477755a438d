//! Destination of traces.

use serde::{Deserialize, Serialize};

/// Destination of traces.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tracing {
    /// `http://<host>:<port>` of an OTLP collector.
    ///
    /// The agent appends `/v1/traces`, as for `OTEL_EXPORTER_OTLP_ENDPOINT`.
    pub endpoint: String,
    /// Share of the runs that are traced, from 0 to 1.
    pub sample_ratio: f64,
}

impl Tracing {
    /// Returns each invalid field with the fix.
    #[must_use]
    pub fn validation_errors(&self) -> Vec<(&'static str, &'static str)> {
        let mut errors = Vec::new();
        if self.endpoint.starts_with("https://") {
            errors.push((
                "endpoint",
                "agents speak no TLS: write http://<host>:<port> of a collector in the \
                 cluster, which passes traces on by https",
            ));
        } else if !is_collector(&self.endpoint) {
            errors.push((
                "endpoint",
                "must be http://<host>:<port> of a collector that takes OTLP over HTTP, such \
                 as http://otel-collector.observability:4318",
            ));
        }
        if !(0.0..=1.0).contains(&self.sample_ratio) {
            errors.push(("sampleRatio", "must be between 0 and 1"));
        }
        errors
    }
}

fn is_collector(endpoint: &str) -> bool {
    let Some(rest) = endpoint.strip_prefix("http://") else {
        return false;
    };
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let Some((host, port)) = authority.rsplit_once(':') else {
        return false;
    };
    let is_address = |host: &str| {
        host.strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
            .is_some_and(|address| address.parse::<std::net::Ipv6Addr>().is_ok())
    };
    let is_name = |host: &str| {
        !host.is_empty()
            && host
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'))
    };
    (is_name(host) || is_address(host))
        && port.parse::<u16>().is_ok_and(|port| port > 0)
        && path
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-._~/%".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_collector_is_reached_over_http_at_a_port() {
        let errors = |endpoint: &str, sample_ratio| {
            let tracing = Tracing {
                endpoint: endpoint.into(),
                sample_ratio,
            };
            tracing
                .validation_errors()
                .into_iter()
                .map(|(field, _)| field)
                .collect::<Vec<_>>()
        };
        for good in [
            "http://otel-collector.observability:4318",
            "http://[::1]:4318/",
            "http://10.0.0.1:80/tenant/a_b",
        ] {
            assert!(errors(good, 0.5).is_empty(), "{good}");
        }
        for bad in [
            "https://otel:4318",
            "otel:4318",
            "http://otel",
            "http://:4318",
            "http://otel:0",
            "http://otel:65536",
            "http://user:secret@otel:4318",
            "http://[::1",
            "http://[otel]:4318",
            "http://otel:4318?a=b",
            "http://otel:4318/a b",
        ] {
            assert_eq!(errors(bad, 1.0), ["endpoint"], "{bad}");
        }
        for bad in [-0.1, 1.1, f64::NAN] {
            assert_eq!(errors("http://otel:4318", bad), ["sampleRatio"], "{bad}");
        }
    }
}
