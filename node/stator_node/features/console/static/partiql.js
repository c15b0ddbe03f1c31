// PartiQL's history, which only this browser has. The address names the statement that last ran.

import "./item_sorting.js";
import "./saved_queries.js";

const HISTORY_MAX = 50;
const byId = (id) => document.getElementById(id);
const form = byId("statement");
const { statement, parameters } = form.elements;

function remembered() {
  try {
    return [...JSON.parse(localStorage.statements)];
  } catch {
    return [];
  }
}

function entryOf(ran) {
  const button = Object.assign(document.createElement("button"), { type: "button" });
  button.textContent = button.title = `${ran.statement} ${ran.parameters}`.trim();
  button.addEventListener("click", () => {
    [statement.value, parameters.value] = [ran.statement, ran.parameters];
    statement.focus();
  });
  const entry = document.createElement("li");
  entry.append(button);
  return entry;
}

function showHistory() {
  const all = remembered();
  byId("history").replaceChildren(...all.map(entryOf));
  byId("no-history").hidden = all.length > 0;
  byId("forget").hidden = all.length === 0;
}

form.addEventListener("submit", () => byId("result").replaceChildren());
form.addEventListener("answered", () => {
  const ran = { statement: statement.value.trim(), parameters: parameters.value.trim() };
  const others = remembered().filter((each) => JSON.stringify(each) !== JSON.stringify(ran));
  const asked = new URLSearchParams(Object.entries(ran).filter(([, value]) => value));
  history.replaceState(null, "", `?${asked}`);
  localStorage.statements = JSON.stringify([ran, ...others].slice(0, HISTORY_MAX));
  showHistory();
});
statement.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
});
byId("forget").addEventListener("click", () => {
  delete localStorage.statements;
  showHistory();
  statement.focus();
});

// A new page replaces the button that asked for it, so its successor takes the focus.
byId("result").addEventListener("submit", ({ target, submitter }) => {
  target.addEventListener("answered", () => {
    const buttons = [byId(submitter.id), byId("previous"), byId("next")];
    buttons.find((each) => each && !each.disabled)?.focus();
  });
});
showHistory();
