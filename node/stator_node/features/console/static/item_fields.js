// Attributes as fields of a form: a row for each value, made from <template id="value-row">.
//
// The rows are read from DynamoDB JSON and written as DynamoDB JSON, where numbers and binaries
// are strings. So no digit and no type can change here. The server judges what is written.

import { problemOf } from "./console.js";

const VALUES_MAX = 2000;
const ESCAPED = "escaped"; // A text area would turn a string's carriage returns into line feeds.
const SETS = ["SS", "NS", "BS"];
const NESTING = ["M", "L", ...SETS];
const EXAMPLES = { N: "0", B: "base64" };

const partOf = (row, name) => row.querySelector(`:scope > div > [data-part=${name}]`);
const innerOf = (row) => row.querySelector(":scope > ul");
const typeOf = (row) => partOf(row, "type").value;

function countOf(value) {
  const [[type, content]] = Object.entries(value);
  if (type !== "M" && type !== "L") return SETS.includes(type) ? 1 + content.length : 1;
  return Object.values(content).reduce((sum, each) => sum + countOf(each), 1);
}

// Shows the fields that the row's type needs. What another type had is kept until it is saved.
function arrange(row) {
  const [type, text] = [typeOf(row), partOf(row, "text")];
  const isNesting = NESTING.includes(type);
  text.hidden = isNesting || type === "BOOL" || type === "NULL";
  text.placeholder = EXAMPLES[type] ?? "";
  partOf(row, "truth").hidden = type !== "BOOL";
  partOf(row, "add").hidden = innerOf(row).hidden = !isNesting;
  partOf(row, "add").textContent = type === "M" ? "Add member" : "Add element";
  if (isNesting) for (const each of innerOf(row).children) arrangeWithin(each, type);
}

function arrangeWithin(row, outer) {
  const type = partOf(row, "type");
  partOf(row, "name").hidden = outer !== "M";
  type.hidden = SETS.includes(outer);
  if (type.hidden && !(outer === "SS" && (row.typeOutsideSet ?? type.value) === ESCAPED)) {
    row.typeOutsideSet ??= type.value; // The arrow keys pass a set's type on their way to another.
    type.value = outer[0];
    arrange(row);
  } else if (row.typeOutsideSet) {
    [type.value, row.typeOutsideSet] = [row.typeOutsideSet, null];
    arrange(row);
  }
}

function rowOf(name, value) {
  const row = document.getElementById("value-row").content.firstElementChild.cloneNode(true);
  const [[type, content]] = Object.entries(value);
  const [names, types, text] = ["name", "type", "text"].map((part) => partOf(row, part));
  names.value = name;
  row.named = { name, shown: names.value }; // An input drops the line ends of a name.
  row.firstElementChild.ariaLabel = name || "Element";
  types.value = type;
  if (type === "S" && content.includes("\r")) {
    types.add(new Option("string, with JSON's escapes", ESCAPED, true, true));
    text.value = JSON.stringify(content).slice(1, -1);
  } else if (type === "BOOL") {
    partOf(row, "truth").value = String(content);
  } else if (type === "M") {
    innerOf(row).append(...Object.entries(content).map((member) => rowOf(...member)));
  } else if (NESTING.includes(type)) {
    const elements = type === "L" ? content : content.map((each) => ({ [type[0]]: each }));
    innerOf(row).append(...elements.map((each) => rowOf("", each)));
  } else if (type !== "NULL") {
    text.value = content;
  }
  arrange(row);
  return row;
}

export function blankOf(type) {
  if (SETS.includes(type)) return { [type]: [""] };
  return { [type]: { M: {}, L: [], BOOL: false, NULL: true }[type] ?? "" };
}

function nameOf(row) {
  const { value } = partOf(row, "name");
  return value === row.named.shown ? row.named.name : value;
}

// As JSON. Escapes that are wrong become no string, which the server refuses at this line.
function textOf(row) {
  const { value } = partOf(row, "text");
  if (typeOf(row) !== ESCAPED) return JSON.stringify(typeOf(row) === "S" ? value : value.trim());
  try {
    return JSON.stringify(JSON.parse(`"${value}"`));
  } catch {
    return "null";
  }
}

// Gives pairs of a line and its row. It builds no object, which would drop a repeated name.
function* linesOf(list, outer) {
  for (const row of list.children) {
    const type = typeOf(row) === ESCAPED ? "S" : typeOf(row);
    const name = outer === "M" ? `${JSON.stringify(nameOf(row))}: ` : "";
    const start = `${row.previousElementSibling ? "," : ""}${name}`;
    if (SETS.includes(outer)) {
      yield [start + textOf(row), row];
    } else if (NESTING.includes(type)) {
      yield [`${start}{"${type}": ${type === "M" ? "{" : "["}`, row];
      yield* linesOf(innerOf(row), type);
      yield [type === "M" ? "}}" : "]}", row];
    } else {
      const content = { BOOL: partOf(row, "truth").value, NULL: "true" }[type] ?? textOf(row);
      yield [`${start}{"${type}": ${content}}`, row];
    }
  }
}

export class Fields {
  // `list` is a <ul> in a form. A problem that names a line is shown as one of that line's row.
  constructor(list) {
    this.list = list;
    this.lines = [];
    list.addEventListener("change", ({ target }) => arrange(target.closest("li")));
    list.addEventListener("click", ({ target }) => this.#clicked(target));
    const form = list.closest("form");
    new MutationObserver(() => this.#blame(form.querySelector(":scope > .problem"))).observe(form, {
      childList: true,
    });
  }

  // `members` are pairs of a name and a value. Throws the element of a problem.
  show(members) {
    if (countOf({ L: members.map(([, value]) => value) }) > VALUES_MAX + 1) {
      throw problemOf(`A form takes ${VALUES_MAX.toLocaleString("en")} values. Edit this as JSON.`);
    }
    this.list.replaceChildren(...members.map((member) => rowOf(...member)));
    return [...this.list.children];
  }

  // The row keeps its name, and a key its type too.
  fix(row, isKey) {
    partOf(row, "name").readOnly = true;
    partOf(row, "type").disabled = isKey;
    partOf(row, "remove").hidden = true;
  }

  add(list = this.list) {
    const owner = list.closest("li");
    const last = list.lastElementChild;
    const type = owner && typeOf(owner) === "L" && last ? typeOf(last) : "S";
    const row = list.appendChild(rowOf("", blankOf(type === ESCAPED ? "S" : type)));
    if (owner) arrange(owner);
    if (partOf(row, "name").hidden) this.focus(row);
    else partOf(row, "name").focus();
    return row;
  }

  focus(row) {
    const parts = ["text", "truth", "add", "type"].map((name) => partOf(row, name));
    const first = parts.find((each) => !each.hidden);
    first.focus();
    first.select?.();
  }

  // The item as DynamoDB JSON.
  text() {
    this.lines = [...linesOf(this.list, "M")];
    return `{${this.lines.map(([line]) => line).join("\n")}}`;
  }

  #clicked(button) {
    const row = button.closest("li");
    if (button.dataset.part === "add") {
      this.add(innerOf(row));
    } else if (button.dataset.part === "remove") {
      const owner = row.parentElement.closest("li");
      (owner ? partOf(owner, "add") : this.list.nextElementSibling).focus();
      row.remove();
    } else {
      return;
    }
    this.list.dispatchEvent(new Event("input", { bubbles: true }));
  }

  #blame(problem) {
    const row = this.lines[Number(problem?.dataset.line) - 1]?.[1];
    if (!row || !this.list.checkVisibility()) return;
    const words = problem.querySelector("span");
    words.textContent = words.textContent.replace(/^Line \d+: /, "");
    if (partOf(row, "name").hidden || nameOf(row)) this.focus(row);
    else partOf(row, "name").focus();
  }
}
