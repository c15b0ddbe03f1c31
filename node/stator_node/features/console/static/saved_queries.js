// Queries with a name, which only this browser has. Each is a link to the form that it came from.

const byId = (id) => document.getElementById(id);
const list = byId("saved");
const [naming, name, opener] = ["naming", "query-name", "save-query"].map(byId);
const place = `queries ${list.dataset.scope}`;
const form = list.closest("form");

function saved() {
  try {
    return new Map(JSON.parse(localStorage[place]));
  } catch {
    return new Map();
  }
}

// Each change reads them again, since another tab may have saved one.
function change(how) {
  const all = saved();
  how(all);
  localStorage[place] = JSON.stringify([...all].sort(([a], [b]) => a.localeCompare(b)));
  show();
}

function entryOf([label, query]) {
  const entry = byId("saved-query").content.firstElementChild.cloneNode(true);
  const [link, remove] = entry.children;
  link.textContent = label;
  link.href = `${form.getAttribute("action")}?${query}`;
  remove.ariaLabel = `Remove the saved query ${label}`;
  remove.addEventListener("click", () => {
    change((all) => all.delete(label));
    opener.focus();
  });
  return entry;
}

function show() {
  list.replaceChildren(...[...saved()].map(entryOf));
  list.parentElement.hidden = list.children.length === 0;
  byId("keep-query").textContent = saved().has(name.value.trim()) ? "Replace" : "Save";
}

function showNaming(isShown) {
  naming.hidden = !isShown;
  opener.ariaExpanded = String(isShown);
  (isShown ? name : opener).focus();
}

function save() {
  const label = name.value.trim();
  if (!label) return name.focus();
  try {
    change((all) => all.set(label, String(new URLSearchParams(new FormData(form)))));
  } catch {
    name.setCustomValidity("This browser's storage is full. Remove some queries.");
    name.reportValidity();
    return name.setCustomValidity("");
  }
  name.value = "";
  showNaming(false);
}

opener.addEventListener("click", () => showNaming(naming.hidden));
byId("keep-query").addEventListener("click", save);
name.addEventListener("input", show);
name.addEventListener("keydown", (event) => {
  if (event.key === "Escape") showNaming(false);
  if (event.key !== "Enter") return;
  event.preventDefault();
  save();
});
addEventListener("storage", show);
show();
