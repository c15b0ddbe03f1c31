"""People's files give the items of a clean one, or a message that names the cause."""

import pytest

from support.backups.file_rows import boat, read

CLEAN = 'name,berth,crew\nMöwe,12.5,"Ada ""A"" Jo"\nLena,,\n'
ITEMS = [boat("Möwe", 12.5, crew='Ada "A" Jo'), boat("Lena")]
SAVED = {
    **{encoding: CLEAN.encode(encoding) for encoding in ("utf-8", "utf-8-sig", "utf-16")},
    "windows": CLEAN.replace("\n", "\r\n") + "\x1a",
    "old mac": CLEAN.replace("\n", "\r"),
    "unended": CLEAN.strip(),
    "semicolons": "sep=;\n" + CLEAN.replace(",", ";"),
    "tabs": CLEAN.replace(",", "\t"),
    "title": "Boats of the harbour,,\nMay 2026\n\n" + CLEAN,
    "empty rows": CLEAN.replace("\n", "\n\n,,\n  \n"),
    "empty columns": "".join(f",{line},,\n" for line in CLEAN.splitlines()),
    "spaced header": CLEAN.replace("name,berth,crew", " name, berth ,crew "),
    "spaced": CLEAN.replace(",", ", ").replace("crew", '"crew"'),
    "joined, quoted": CLEAN.replace("Lena", '\ufeff"name","berth","crew"\r\nLena'),
    "joined, in capitals": CLEAN.replace("Lena", "Name, Berth, Crew,\nLena"),
    "joined, with titles": "Boats,,\n" + CLEAN.replace("Lena", "Boats,,\nname,berth,crew\nLena"),
    "the key as title": "name\n" + CLEAN.replace(",", ";"),
    "wide title, set off": "Harbour,Kiel,May\n\n" + CLEAN,
    "joined": CLEAN.replace("Lena", "\ufeffname,berth,crew\nLena"),
}


@pytest.mark.parametrize("how", SAVED)
def test_a_file_gives_the_items_of_a_clean_one(how):
    assert read(SAVED[how], "CSV") == ITEMS


@pytest.mark.parametrize(
    "content,line,cause",
    [
        ("name\nMöwe".encode("cp1252"), 2, "0xF6 is not UTF-8"),
        ("name,Größe\nPip,1".encode("cp1252"), 1, "old code page"),
        ("name\nPip".encode("utf-16")[:-1], 1, "damaged UTF-16"),
        *((CLEAN.encode(wide), 1, "zero byte") for wide in ("utf-16-le", "utf-16-be", "utf-32")),
        ("name;berth\nPip;12,5", 2, "decimal comma"),
        ("name,berth\nPip,12,5", 2, "2 columns and this row has 3"),
        ("name,berth\r\n\r\nTotal", 3, "2 columns and this row has 1"),
        ("name\nname", 2, "repeats the header"),
        ("name,a,a\nPip,1,2", 1, "2 columns named 'a'"),
        (",name\n0,Pip", 2, "no name in the header"),
        ('name\n"Pip\nLena\n', 2, "never closed"),
        ('name\n"Pip "the" boat"', 2, "must be doubled"),
        (b"PK\x03\x04rest of it", 1, "workbook"),
    ],
)
def test_a_message_names_the_line_and_the_cause(content, line, cause):
    (fault,) = read(content, "CSV")

    assert fault.startswith(f"{line}: ") and cause in fault


def test_strings_stay_as_they_are_written_and_their_lines_count():
    item, fault = read('name;a;b\n 007;12,5";"x\r\ny"\n;1;', "CSV")

    assert item == boat(" 007", a='12,5"', b="x\r\ny")
    assert fault.startswith("4: ")


def test_options_are_obeyed():
    assert read("name:1", "CSV", Delimiter=":", HeaderList=["name", "berth"]) == [boat("name", 1)]
    assert "Check the spelling and Delimiter" in read(CLEAN, "CSV", Delimiter=";")[0]
