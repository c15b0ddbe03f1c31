// The editor. The server converts its text: JavaScript's JSON would round numbers.
// The form is a view of the text as DynamoDB JSON, and writes that text whenever it is sent.

import { ask, showProblem } from "./console.js";
import { attributes, offer } from "./item_attributes.js";
import { Fields } from "./item_fields.js";
import "./item_progress.js";

const byId = (id) => document.getElementById(id);
const editor = byId("editor");
const { text, kept, form } = editor.elements;
const switches = editor.querySelectorAll("[data-form]");
const fields = new Fields(byId("fields").firstElementChild);
const keys = JSON.parse(byId("fields").dataset.keys);
let view = "plain";
let isEdited = false;

function showFields(typed) {
  const item = new Map(Object.entries(JSON.parse(typed)));
  const present = keys.filter((name) => item.has(name));
  const names = [...new Set([...present, ...item.keys()])];
  const rows = fields.show(names.map((name) => [name, item.get(name)]));
  for (const row of rows.slice(0, present.length)) fields.fix(row, true);
}

// A new attribute's name is completed, and brings the type that it has in other items.
function addAttribute() {
  const row = fields.add();
  const [name, type] = row.firstElementChild.children;
  const taken = [...fields.list.children].map((each) => each.querySelector("input").value);
  offer(byId("attributes"), (it) => !taken.includes(it.name) && it.name);
  name.setAttribute("list", "attributes");
  let isTypeChosen = false;
  type.addEventListener("input", () => (isTypeChosen = true));
  name.addEventListener("input", () => {
    if (isTypeChosen) return;
    type.value = attributes.find((it) => it.name && it.name === name.value)?.type ?? "S";
    type.dispatchEvent(new Event("change", { bubbles: true }));
  });
}

async function switchTo(wanted) {
  if (view === wanted || editor.ariaBusy) return;
  editor.querySelector(":scope > .problem")?.remove();
  editor.ariaBusy = "true";
  text.readOnly = fields.list.inert = true;
  try {
    const body = new URLSearchParams(new FormData(editor));
    const to = wanted === "plain" ? "plain" : "typed";
    body.set("to", to);
    const shown = await (await ask(editor.dataset.convert, { method: "POST", body })).json();
    if (wanted === "fields") showFields(shown.text);
    [text.value, kept.value, form.value, view] = [shown.text, shown.kept, to, wanted];
    text.parentElement.hidden = byId("place").hidden = view === "fields";
    byId("fields").hidden = view !== "fields";
    localStorage.editor = view;
    text.setSelectionRange(0, 0);
    byId("note").textContent = shown.note;
    for (const each of switches) each.ariaPressed = String(each.dataset.form === wanted);
  } catch (problem) {
    showProblem(editor, problem);
  } finally {
    editor.ariaBusy = null;
    text.readOnly = fields.list.inert = false;
  }
}

function showPlace() {
  const lines = text.value.slice(0, text.selectionStart).split("\n");
  byId("place").textContent = `Line ${lines.length}, column ${lines.at(-1).length + 1}.`;
}

// A browser does not scroll to a selection that a script makes, but to the caret on focus.
function revealSelection() {
  const { selectionStart: start, selectionEnd: end } = text;
  text.setSelectionRange(start, start);
  text.blur();
  text.focus({ preventScroll: false });
  text.setSelectionRange(start, end);
}

for (const each of switches) each.addEventListener("click", () => switchTo(each.dataset.form));
for (const name of ["keyup", "click", "select"]) text.addEventListener(name, showPlace);
byId("add-attribute").addEventListener("click", addAttribute);
editor.addEventListener("formdata", ({ formData }) => {
  if (view === "fields") formData.set("text", fields.text());
});
editor.addEventListener("input", () => {
  isEdited = true;
  byId("question").replaceChildren();
});
editor.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) editor.requestSubmit();
});
new MutationObserver(() => {
  if (view === "fields") return;
  if (Number(editor.querySelector(":scope > .problem")?.dataset.line)) revealSelection();
}).observe(editor, { childList: true });
editor.addEventListener("answered", () => byId("question").firstElementChild.focus());
document.addEventListener("done", () => (isEdited = false));
byId("cancel").addEventListener("click", () => (isEdited = false));
addEventListener("beforeunload", (event) => isEdited && event.preventDefault());
if (localStorage.editor === "fields") {
  await switchTo("fields");
  if (view === "fields") fields.focus(fields.list.firstElementChild);
}
