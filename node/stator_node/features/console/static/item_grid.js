// The builder shows the fields that its choices need, and the grid counts what is selected.

import "./item_progress.js";

const byId = (id) => document.getElementById(id);
const builder = byId("builder");
const USUAL = { mode: "scan", index: "", match: "all", size: "50", columns: "" };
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
});
arrange();
const wrong = builder.querySelector(".problem")?.dataset.field;
if (wrong) builder.querySelector(`[name="${wrong}"]:enabled`)?.focus();

const boxes = [...document.querySelectorAll(".items [name=key]")];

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

const menu = document.querySelector(".menu");
document.addEventListener("click", ({ target }) => {
  if (menu && !target.closest(".menu > summary")) menu.open = false;
});
menu?.addEventListener("keydown", ({ key }) => {
  if (key !== "Escape") return;
  menu.open = false;
  menu.firstElementChild.focus();
});
