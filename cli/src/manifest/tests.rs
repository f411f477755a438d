use serde_json::Value;

use super::*;

const SHOP: &str = include_str!("../../../examples/shop.yaml");

const SMALL: &str = "\
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: shop}
spec:
  app:
    framework: generic
    port: 3000
  workloads: [{name: web}]
  redis: {host: redis}
  schedules:
    - name: job
      cron: 0 3 * * *
      target: {http: {path: /job}}
";

fn find(text: &str, app: Option<&str>) -> Result<Manifest, String> {
    Manifest::find(Path::new("f"), text, app).map_err(|error| error.to_string())
}

fn read(text: &str, app: Option<&str>) -> Result<CabloyCluster, String> {
    find(text, app)?
        .cluster()
        .map_err(|errors| errors.join("\n"))
}

fn decode(bytes: &[u8]) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    text(file.path()).unwrap()
}

fn value(text: &str) -> Result<Value, String> {
    let documents = yaml::documents(text).map_err(|mistake| mistake.message)?;
    Ok(json!(*documents[0]))
}

#[test]
fn the_resource_is_found_among_other_objects_and_in_lists() {
    let other = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, name: b}\n";
    let json = find(SMALL, None).unwrap().json();
    for text in [
        format!("{other}---\n# nothing\n---\n{SMALL}"),
        format!("kind: List\nitems:\n- {json}\n"),
        format!("{{\"kind\": \"Secret\", \"a\": \"\\ud83c\\udf89\"}}\n{json}"),
    ] {
        assert_eq!(
            read(&text, None).unwrap().spec,
            read(SMALL, None).unwrap().spec,
            "{text}"
        );
    }
}

#[test]
fn each_encoding_gives_the_same_text() {
    let text = "\u{feff}a: 上海";
    let little: Vec<_> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big: Vec<_> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
    for bytes in [text.as_bytes(), &little, &big] {
        assert_eq!(decode(bytes), "a: 上海");
    }
    assert_eq!(
        value(&decode(b"a: 1 # \xc9\xcf\xba\xa3")),
        Ok(json!({ "a": 1 }))
    );
}

#[test]
fn words_and_numbers_mean_what_they_mean_in_kubectl() {
    assert_eq!(
        value(
            "[no, 'no', yEs, Y, ~, 0644, 089, 0x1F, 1_000, 1.0, 1e3, .5, 1.2.3, 2026-10-01, \
             12:30, -inf, !!str 1, !!binary aGk=, {on: 1, 2: 2}]"
        ),
        Ok(
            json!([false, "no", "yEs", true, null, 420, 89, 31, 1000, 1, 1000, 0.5, "1.2.3", "2026-10-01", "12:30", "-inf", "1", "hi", { "true": 1, "2": 2 }])
        )
    );
    assert_eq!(
        value("[&a {x: 1, z: 1}, &b {x: 2, w: 2}, {z: 3, <<: [*a, *b], w: 3}, {'<<': 1}]")
            .unwrap()
            .as_array()
            .unwrap()[2..],
        [json!({ "x": 1, "z": 1, "w": 3 }), json!({ "<<": 1 })]
    );
}

#[test]
fn what_kubectl_reads_has_its_values_also_if_yaml_1_2_refuses_it() {
    for (text, expected) in [
        ("a: [-, b]", json!(["-", "b"])),
        ("a: \"1m\"# often", json!("1m")),
        ("a:\n  b: {\n\t\"c\": 1\n}", json!({"b": {"c": 1}})),
        ("a: |\n  end", json!("end\n")),
        ("a: [hi!, '!b,'] # !c, d", json!(["hi!", "!b,"])),
        ("a: !<tag:yaml.org,2002:str> 1 # !,", json!("1")),
        ("a: hi!:,<b>,", json!("hi!:,<b>,")),
        ("a: |\n  ,hi!,\n  @b", json!(",hi!,\n@b\n")),
        ("a: {path: /x?y=1}", json!({"path": "/x?y=1"})),
        (
            "\t{\"a\": \"\\ud83c\\udf89\\u00e9\\u0041 \\\\ud83c \\/ \u{2028} \u{7f}\"}",
            json!("🎉éA \\ud83c / \u{2028} \u{7f}"),
        ),
    ] {
        assert_eq!(value(text).unwrap()["a"], expected, "{text}");
    }
}

#[test]
fn a_comma_after_a_tag_is_refused_also_beside_another_mistake() {
    for text in [
        "{!,%",
        "[!a:, \"b",
        "a: 1\n[!b, c]",
        "[!<tag:yaml.org,2002:str>, b]",
        "a: !<tag:yaml.org,2002:str> 1\nb: [!c, d]",
    ] {
        assert!(yaml::documents(text).is_err(), "{text}");
    }
}

proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(5_000))]

    #[test]
    fn no_text_causes_a_panic(text in r#"[-a1é:,?!&*%#|>'"\\\[\]{} \t\r\n]{0,12}"#) {
        let _ = yaml::documents(&text);
    }

    #[test]
    fn no_tag_causes_a_panic(text in r#"(\[|\]|\{|!|!,|!<|>|,|a|: |:|%|"|\\|\||#| |\n){0,12}"#) {
        let _ = yaml::documents(&text);
    }

    #[test]
    fn printed_yaml_has_the_same_values(text in r#"[-onO01é🎉:,.~<!#'"\\\[{ \t\r\n]{0,6}"#) {
        let object = json!({ &text: [&text, {}, [], null, 1.5, true] });
        assert_eq!(value(&to_yaml(&object).unwrap()), Ok(object));
    }
}

#[test]
fn one_of_several_resources_must_be_selected() {
    let two = format!(
        "{SHOP}\n---\n{}",
        SHOP.replace("name: shop\n", "name: mall\n")
    );
    let refusal = read(&two, None).unwrap_err();
    assert!(
        refusal.contains("shop, mall; select one with --app"),
        "{refusal}"
    );
    let cluster = read(&two, Some("mall")).unwrap();
    assert_eq!(cluster.metadata.name.as_deref(), Some("mall"));
    assert_eq!(
        read(&two, Some("malls")).unwrap_err(),
        "there is no CabloyCluster malls in it: did you mean mall?"
    );
}

#[test]
fn a_mistake_is_reported_with_its_line_and_what_to_write() {
    for (from, to, expected) in [
        (
            "cron:",
            "corn:",
            "f:12: schedules[job].corn: there is no such field; did you mean cron?",
        ),
        (
            "v1alpha1",
            "v1",
            "f:1: apiVersion: write cabloy.io/v1alpha1",
        ),
        (
            "CabloyCluster",
            "Cabloycluster",
            "f:2: there is no kind Cabloycluster: did you mean CabloyCluster?",
        ),
        (
            "  schedules:",
            "schedules:",
            "f:10: schedules: belongs into spec: indent it",
        ),
        (
            "      target: {http: {path: /job}}\n",
            "",
            "f:11: schedules[job].target: is missing",
        ),
        (
            "      cron",
            "      name: b\n      cron",
            "f:12: key name is written twice, first in line 11",
        ),
        (
            "0 3 * * *",
            "*/5 * * * *",
            "f:12: a value that begins with * needs quotes",
        ),
        (
            "0 3 * * *",
            "@daily",
            "f:12: a value that begins with @ needs quotes",
        ),
        (
            "    port",
            "\u{a0}   port",
            "f:7: the no-break space (U+00A0)",
        ),
        (
            "framework: ",
            "framework：",
            "f:6: the full-width character '：' (U+FF1A)",
        ),
        (
            "{name: shop}",
            "{name: shop, annotations: {cabloy.io/paused: true}}",
            "f:3: metadata.annotations.cabloy.io/paused: is read as true",
        ),
        (
            "{name: shop}",
            "{name: Shop}",
            "f:3: metadata.name: must be lower-case",
        ),
        (
            "{name: web}",
            "!a, b",
            "f:8: a value that begins with ! needs quotes",
        ),
        (
            "port: 3000",
            "port: 3000\u{1b}",
            "f:7: this is no valid YAML",
        ),
        (
            "{name: web}",
            "{name: {{ .Values.name }}}",
            "f:8: a key must be text",
        ),
        (
            "{path: /job}}\n",
            "{path: /job}}\nkind: Service\n",
            "f:14: key kind is written twice",
        ),
    ] {
        assert!(SMALL.contains(from), "{from}");
        let refusal = read(&SMALL.replacen(from, to, 1), None).unwrap_err();
        assert!(refusal.starts_with(expected), "{refusal}");
    }
}

#[test]
fn a_missing_name_is_not_said_to_be_too_long() {
    for empty in ["", "{}", "{name: }"] {
        let refusal = read(&SMALL.replacen("{name: shop}", empty, 1), None).unwrap_err();
        assert!(
            refusal.contains("metadata.name: is missing") && !refusal.contains("at most"),
            "{refusal}"
        );
    }
}

#[test]
fn files_past_a_limit_are_refused() {
    let nested = |depth| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
    let aliases = format!("[&a {}, {}]", "x".repeat(100_000), "*a, ".repeat(30_000));
    let deep_aliases = format!(
        "[&a {}, {}]",
        nested(150),
        nested(150).replace("[]", "[*a]")
    );
    for (body, expected) in [
        (
            nested(130),
            "f:13: schedules[job].target.http.body: has 130 levels",
        ),
        (nested(30_000), "f:13: the file has more than 200 levels"),
        (deep_aliases, "f:13: the file has more than 200 levels"),
        (
            aliases,
            "f:13: the file has more than 16 MiB with its aliases replaced",
        ),
    ] {
        let refusal =
            read(&SMALL.replace("/job", &format!("/job, body: {body}")), None).unwrap_err();
        assert!(refusal.starts_with(expected), "{refusal}");
    }
}

#[test]
fn a_laptop_needs_neither_workloads_nor_redis() {
    let text = SMALL.replace("  workloads: [{name: web}]\n  redis: {host: redis}\n", "");
    let manifest = find(&text, None).unwrap();
    assert_eq!(manifest.cluster().unwrap_err().len(), 2);
    manifest.laptop_cluster().unwrap();
}

#[test]
fn every_example_is_accepted() {
    for text in [
        include_str!("../../../examples/minimal.yaml"),
        include_str!("../../../examples/full.yaml"),
    ] {
        read(text, None).unwrap();
    }
}
