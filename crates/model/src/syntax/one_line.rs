//! Turns the answer of an app into one line for people.

/// Elements whose contents people do not see.
const INVISIBLE: [&str; 3] = ["style", "script", "svg"];

/// Entities that error pages commonly have. `&amp;` is last, so that nothing is decoded twice.
const ENTITIES: [(&str, &str); 7] = [
    ("&nbsp;", " "),
    ("&lt;", "<"),
    ("&gt;", ">"),
    ("&quot;", "\""),
    ("&#39;", "'"),
    ("&#x27;", "'"),
    ("&amp;", "&"),
];

/// Returns `text` in one line. An HTML page in it, which may be cut off, is replaced by its visible text.
#[must_use]
pub fn one_line(text: &str) -> String {
    let lower = text.to_ascii_lowercase();
    let starts = ["<!doctype html", "<html", "<head>", "<body", "<h1>"].into_iter();
    let text = match starts.filter_map(|start| lower.find(start)).min() {
        Some(start) => format!(
            "{}{}",
            &text[..start],
            visible_text(&text[start..], &lower[start..])
        ),
        None => text.to_owned(),
    };
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the visible text of a page. `lower` is the same page in lower case.
fn visible_text(page: &str, lower: &str) -> String {
    let mut parts = Vec::new();
    let mut at = 0;
    while at < page.len() {
        let tag = lower[at..]
            .find('<')
            .map_or(page.len(), |offset| at + offset);
        let text = page[at..tag].trim();
        if !text.is_empty() {
            parts.push(text);
        }

        // Skips the tag. An invisible element or a comment is skipped with its contents.
        let name = lower.get(tag + 1..).unwrap_or_default();
        let end = match INVISIBLE.iter().find(|element| name.starts_with(*element)) {
            Some(element) => format!("</{element}>"),
            None if name.starts_with("!--") => "-->".to_owned(),
            None => ">".to_owned(),
        };
        at = lower[tag..]
            .find(&end)
            .map_or(page.len(), |offset| tag + offset + end.len());
    }

    // The heading often repeats the title.
    parts.dedup();
    let mut text = parts.join(" ");
    for (entity, char) in ENTITIES {
        text = text.replace(entity, char);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_page_becomes_its_visible_text() {
        let express = "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
                       <title>Error</title>\n</head>\n<body>\n<pre>Error: 库存 &amp; x &lt; \
                       0<br> &nbsp; &nbsp;at run (app.js:3)</pre>\n</body>\n</html>";
        let nginx = "502 Bad Gateway: <html>\r\n<head><title>502</title></head>\r\n\
                     <body><center><h1>502</h1></center><hr><center>nginx</center>";
        for (answer, line) in [
            (express, "Error Error: 库存 & x < 0 at run (app.js:3)"),
            (nginx, "502 Bad Gateway: 502 nginx"),
            (
                "<HTML><STYLE>a > b {}</STYLE><!-- a > b --><script>if (a<b) x()</script>down",
                "down",
            ),
            ("<html><title>Oops</title><style>body { col", "Oops"),
            ("<html>cut <", "cut"),
            ("<html>cut <a hre", "cut"),
        ] {
            assert_eq!(one_line(answer), line);
        }
    }

    #[test]
    fn other_text_only_loses_its_line_breaks() {
        assert_eq!(
            one_line(" a < b\r\n\tList<int> &amp; "),
            "a < b List<int> &amp;"
        );
    }
}
