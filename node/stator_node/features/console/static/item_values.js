// Edits one value in the grid. A cell may be cut or old, so the value is read when it is opened.

import { ask, showProblem } from "./console.js";
import { attributes } from "./item_attributes.js";
import { Fields, blankOf } from "./item_fields.js";

const STEPS = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] };
const byId = (id) => document.getElementById(id);
const form = byId("value");
const table = document.querySelector(".items");
const headings = [...table.tHead.rows[0].cells];
const fields = new Fields(form.querySelector("ul"));
const editing = Object.assign(document.createElement("tr"), { className: "editing" });
Object.assign(editing.insertCell(), { colSpan: headings.length }).append(form);
const rows = () => [...table.tBodies[0].rows].filter((row) => row !== editing);
const keyOf = (cell) => cell.parentElement.querySelector("[name=key]").value;
const nameOf = (cell) => headings[cell.cellIndex].dataset.name;
let opened = null; // the cell
let isEdited = false;
let stop = null; // the one cell that the Tab key reaches

function makeStop(cell) {
  stop?.removeAttribute("tabindex");
  stop = cell;
  cell.tabIndex = 0;
}

function focusOn(cell) {
  makeStop(cell);
  cell.focus();
}

function close() {
  opened?.classList.remove("opened");
  editing.remove();
  [opened, isEdited] = [null, false];
}

async function open(cell) {
  if (isEdited) return fields.focus(fields.list.lastElementChild); // It is saved or cancelled first.
  close();
  focusOn((opened = cell));
  cell.classList.add("opened");
  const name = JSON.parse(nameOf(cell));
  const asked = new URLSearchParams({ key: keyOf(cell), name: nameOf(cell) });
  let members, problem;
  try {
    const shown = await (await ask(`${form.getAttribute("action")}?${asked}`)).json();
    if (opened !== cell) return;
    const item = new Map(Object.entries(shown));
    const usual = attributes.find((it) => it.name === name)?.type ?? "S";
    form.elements.opened.value = JSON.stringify(shown);
    form.elements.name.value = nameOf(cell);
    form.elements.remove.hidden = !item.has(name);
    const keys = [...item].filter(([each]) => each !== name);
    members = fields.show([...keys, [name, item.get(name) ?? blankOf(usual)]]);
  } catch (failure) {
    if (opened !== cell) return;
    problem = failure;
  }
  form.querySelector(":scope > .problem")?.remove();
  form.querySelector("#question").replaceChildren();
  fields.list.hidden = form.querySelector(".primary").hidden = Boolean(problem);
  cell.parentElement.after(editing);
  if (problem) {
    form.elements.remove.hidden = true;
    return showProblem(form, problem);
  }
  for (const row of members) {
    row.hidden = row !== members.at(-1);
    fields.fix(row, false);
  }
  fields.focus(members.at(-1));
}

function cancel() {
  const cell = opened;
  close();
  focusOn(cell);
}

const cellOf = (target) => (editing.contains(target) ? null : target.closest("tbody td"));

table.addEventListener("click", ({ target }) => {
  const cell = target.isConnected && cellOf(target);
  const isSelecting = cell && !getSelection().isCollapsed && cell.contains(getSelection().anchorNode);
  if (cell && cell !== opened && nameOf(cell) && !isSelecting) open(cell);
});
table.addEventListener("keydown", (event) => {
  const { key, target } = event;
  if (key === "Escape" && opened) return cancel();
  if (target !== stop || event.altKey || event.metaKey) return;
  if (key === "Enter") {
    event.preventDefault();
    if (nameOf(stop)) open(stop);
    else stop.parentElement.querySelector("a").click();
  } else if (key in STEPS) {
    event.preventDefault();
    const [down, right] = STEPS[key];
    const row = rows()[rows().indexOf(stop.parentElement) + down];
    const cell = row?.cells[stop.cellIndex + right];
    if (cell?.cellIndex) focusOn(cell);
  }
});
table.addEventListener("sorting", () => editing.remove());
table.addEventListener("sorted", () => (isEdited ? opened.parentElement.after(editing) : close()));

form.addEventListener("input", () => {
  isEdited = true;
  byId("question").replaceChildren();
});
form.addEventListener("keydown", (event) => {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
  if (!event.target.matches("textarea, select")) return;
  event.preventDefault();
  form.requestSubmit();
});
form.addEventListener("submit", ({ submitter }) => {
  // An answer to the question repeats what was asked for, also if that was to remove the value.
  if (submitter?.name !== "over") form.elements.removing.value = submitter?.id === "remove" || "";
  form.elements.text.value = fields.text();
  form.elements.back.value = location.pathname + location.search;
});
form.addEventListener("answered", () => byId("question").firstElementChild.focus());
form.addEventListener("done", () => {
  sessionStorage.edited = JSON.stringify([keyOf(opened), nameOf(opened)]);
  isEdited = false;
});
form.elements.cancel.addEventListener("click", cancel);
addEventListener("beforeunload", (event) => isEdited && event.preventDefault());

// After a save the page is read again, and the keyboard goes on from the same cell.
function start() {
  const [key, name] = JSON.parse(sessionStorage.edited ?? "[]");
  delete sessionStorage.edited;
  const column = headings.findIndex((each) => name && each.dataset.name === name);
  const edited = rows().find((row) => keyOf(row.cells[0]) === key)?.cells[column];
  form.hidden = false;
  table.role = "grid";
  table.setAttribute("aria-describedby", "editing-keys");
  for (const row of rows()) {
    for (const cell of row.cells) cell.classList.toggle("editable", Boolean(nameOf(cell)));
  }
  if (edited) focusOn(edited);
  else makeStop(table.querySelector(".editable") ?? rows()[0].cells[1]);
}

start();
