// The builder shows the fields that its choices need, and the grid counts what is selected.

import { offer, typeAt } from "./item_attributes.js";
import "./item_progress.js";
import { sortBy } from "./item_sorting.js";
import "./saved_queries.js";

const byId = (id) => document.getElementById(id);
const builder = byId("builder");
const USUAL = { mode: "scan", index: "", match: "all", size: "50", columns: "" };
const ORDER = ["sort", "order"];
const EXAMPLES = {
  B: "base64", BOOL: "true or false", L: '["a", 1]', M: '{"a": 1}',
  SS: "a, b", NS: "1, 2", BS: "base64, base64",
};

// Fields of a filter are hidden but still sent: the server reads them as columns.
function arrangeTest(row) {
  const takes = row.querySelector("[data-operator]")?.selectedOptions[0].dataset.takes;
  const [type, value, to] = ["[name=type]", "[name=value]", "[name^=to]"].map((selector) =>
    row.querySelector(selector),
  );
  if (to) to.parentElement.hidden = takes !== "range";
  if (!type) return;
  const isValueless = ["nothing", "type"].includes(takes);
  type.parentElement.hidden = ["nothing", "size"].includes(takes);
  value.parentElement.hidden = isValueless || (type.value === "NULL" && takes !== "size");
  value.placeholder = { values: 'a, b, "c, d"', size: "" }[takes] ?? EXAMPLES[type.value] ?? "";
}

function arrange() {
  const { mode, index, match } = builder.elements;
  for (const keys of builder.querySelectorAll("[data-index]")) {
    keys.hidden = keys.disabled = mode.value !== "query" || keys.dataset.index !== index.value;
  }
  builder.querySelectorAll(".test").forEach(arrangeTest);
  match.hidden = byId("filters").children.length < 2;
  byId("show-options").ariaExpanded = String(!byId("options").hidden);
}

// A filter takes the type of its attribute, or of the elements, until the user chooses one.
function takeType(row) {
  const [name, operator, type] = ["name", "op", "type"].map((each) =>
    row.querySelector(`[name=${each}]`),
  );
  const path = name.value.trim();
  const own = typeAt(path);
  const element = { SS: "S", NS: "N", BS: "B", L: typeAt(`${path}[0]`) ?? "S" }[own];
  if (!own || row.dataset.isTypeChosen) return;
  type.value = (operator.value.endsWith("contains") && element) || own;
}

// The names that were typed stay, and the last one is completed.
function offerColumns() {
  const before = builder.elements.columns.value.match(/^.*,\s*/)?.[0] ?? "";
  offer(byId("column-names"), (it) => it.name && before + it.path);
}

builder.addEventListener("input", ({ target }) => {
  const row = target.closest("#filters .test");
  if (target.name === "columns") offerColumns();
  if (!row) return;
  if (target.name === "type") row.dataset.isTypeChosen = "true";
  if (target.name === "name" || target.name === "op") takeType(row);
  arrangeTest(row);
});
builder.addEventListener("change", arrange);
builder.addEventListener("click", ({ target }) => {
  if (target.id === "add-filter") {
    byId("filters").append(byId("filter").content.cloneNode(true));
    byId("filters").lastElementChild.querySelector("input").focus();
  } else if (target.id === "show-options") {
    byId("options").hidden = !byId("options").hidden;
  } else if (target.hasAttribute("data-remove")) {
    target.closest(".test").remove();
    byId("add-filter").focus();
  }
  arrange();
});
builder.addEventListener("formdata", ({ formData }) => {
  for (const [name, usual] of Object.entries(USUAL)) {
    if (formData.get(name) === usual) formData.delete(name);
  }
  for (const [name, value] of new URLSearchParams(location.search)) {
    if (ORDER.includes(name)) formData.set(name, value);
  }
});
// A filter that came in the address with another type than its attribute's keeps that type.
for (const row of byId("filters").children) {
  const type = row.querySelector("[name=type]");
  const given = type.value;
  takeType(row);
  if (type.value !== given) [type.value, row.dataset.isTypeChosen] = [given, "true"];
}
offer(byId("attributes"), (it) => it.path);
offerColumns();
arrange();
const wrong = builder.querySelector(".problem")?.dataset.field;
if (wrong) builder.querySelector(`[name="${wrong}"]:enabled`)?.focus();

const boxes = [...document.querySelectorAll(".items .pick [name=key]")];

function countSelected() {
  const count = boxes.filter((box) => box.checked).length;
  byId("all").checked = count === boxes.length;
  byId("all").indeterminate = count > 0 && count < boxes.length;
  byId("deleting").hidden = count === 0;
  const items = count === 1 ? "the selected item" : `the ${count} selected items`;
  byId("selection").querySelector("p").textContent = `This deletes ${items}.`;
}

if (boxes.length) {
  document.querySelector(".items").addEventListener("change", ({ target }) => {
    if (target.id === "all") for (const box of boxes) box.checked = target.checked;
    countSelected();
  });
  countSelected();
}

// The address holds the order, and so do the ways that lead on from this page.
function withOrder(address, heading) {
  const url = new URL(address, location.href);
  for (const name of ORDER) url.searchParams.delete(name);
  if (heading.ariaSort) url.searchParams.append("sort", heading.textContent.trim());
  if (heading.ariaSort === "descending") url.searchParams.append("order", "descending");
  return url.pathname + url.search;
}

document.addEventListener("sorted", ({ target }) => {
  const address = withOrder(location.href, target);
  history.replaceState(null, "", address);
  byId("selection").elements.back.value = address;
  for (const link of document.querySelectorAll(".pager a")) link.href = withOrder(link, target);
});
const asked = new URLSearchParams(location.search);
const sorted = [...document.querySelectorAll("[data-ranks]")].find(
  (heading) => heading.textContent.trim() === asked.get("sort"),
);
if (sorted) sortBy(sorted, asked.get("order") === "descending" ? "descending" : "ascending");

const menu = document.querySelector(".menu");
document.addEventListener("click", ({ target }) => {
  if (menu && !target.closest(".menu > summary")) menu.open = false;
});
menu?.addEventListener("keydown", ({ key }) => {
  if (key !== "Escape") return;
  menu.open = false;
  menu.firstElementChild.focus();
});
