use super::*;

/// The objects of a file, or its first error with the line.
fn read_with(options: CsvOptions, file: &[u8]) -> Result<Vec<String>, (u64, CsvError)> {
    let mut rows = CsvRows::new(CsvOptions { max_bytes: 100, ..options });
    let mut objects = Vec::new();
    for (line, number) in file.split(|byte| *byte == b'\n').zip(1..) {
        if rows.push(line, number).map_err(|why| (rows.row_line(), why))? == CsvLine::Row {
            let object = rows.object().map_err(|why| (rows.row_line(), why))?;
            objects.push(String::from_utf8(object).expect("JSON is UTF-8"));
        }
    }
    Ok(objects)
}

fn read(file: &[u8]) -> Result<Vec<String>, (u64, CsvError)> {
    read_with(CsvOptions::default(), file)
}

#[test]
fn dialects_give_the_same_objects() {
    let clean = [r#"{"id":"007","name":"Ana"}"#, r#"{"id":"1.230","name":""}"#];
    for file in [
        "id,name\n007,Ana\n1.230,\n",
        "id;name\n007;Ana\n1.230;",
        "id\tname\n007\tAna\n1.230\t\n",
        "sep=:\nid:name\n007:Ana\n1.230:\n",
        "\"id\",\"name\"\n\"007\",\"Ana\"\n\"1.230\",\"\"\n",
        "id, name\n007, \"Ana\"\n1.230, \n",
        "\n,\nid,name\n\n007,Ana\n,\n \n1.230,\n\n",
        "id,name,\n007,Ana,\n1.230,,\n",
        "id,name\n007,Ana,\n1.230,,\n",
        ",id,,name\n,007,,Ana\n,1.230,,\n",
    ] {
        assert_eq!(read(file.as_bytes()).expect(file), clean, "{file:?}");
    }
}

#[test]
fn quoted_cell_keeps_separators_quotes_and_line_breaks() {
    let objects = read(b"\"a;b\",c\n\"x,\"\"y\"\"\n\nz\", 5\" nail;\n").expect("it is valid");
    assert_eq!(objects, [r#"{"a;b":"x,\"y\"\n\nz","c":" 5\" nail;"}"#]);
}

#[test]
fn doubtful_row_is_refused_with_its_line() {
    let width = |found, expected, line| CsvError::Width { found, expected, line };
    let long = format!("a,b\n1,\"2\n{}", "3,4\n".repeat(50));
    for (file, line, why) in [
        (&b"Report\n\na;b\n1;2"[..], 3, width(2, 1, 1)),
        (b"Report,\na,b\n", 2, CsvError::Unnamed { column: 2, header: 1 }),
        (b"a,b\n1,2\n3", 3, width(1, 2, 1)),
        (b"a,b,c\n1,2,\n3,Lee, Ana,", 3, width(4, 3, 2)),
        (b"a,a\n", 1, CsvError::DuplicateName("a".into())),
        (b"a;b,c\n", 1, CsvError::TwoSeparators(';', ',')),
        (b"a,b\n1,\"2\"3", 2, CsvError::AfterQuote { column: 2 }),
        (b"a,b\n1,caf\xe9", 2, CsvError::NotUtf8),
        (b"a,b\n1,2\n\xef\xbb\xbfa,b", 3, CsvError::RepeatedHeader),
        (long.as_bytes(), 2, CsvError::Unclosed),
    ] {
        assert_eq!(read(file), Err((line, why)), "{}", String::from_utf8_lossy(file));
    }
}

#[test]
fn json_column_keeps_its_digits_and_refuses_other_text() {
    let options = || CsvOptions { json_columns: vec!["n".into()], ..CsvOptions::default() };
    let objects = read_with(options(), b"s,n\n1,12345678901234567890.10\n2,").expect("valid");
    assert_eq!(objects, [r#"{"s":"1","n":12345678901234567890.10}"#, r#"{"s":"2","n":null}"#]);
    for cell in ["007", "1,5", "n/a"] {
        let why = CsvError::NotJson { name: "n".into(), cell: cell.into() };
        assert_eq!(read_with(options(), format!("s;n\n1;{cell}").as_bytes()), Err((2, why)));
    }
}
