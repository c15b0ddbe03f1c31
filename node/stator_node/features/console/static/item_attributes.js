// The attributes that this user has seen in this table, from the <datalist id="attributes">.
// The tab remembers them, since a search that finds nothing and the editor show few or none.

const REMEMBERED_MAX = 1000;
const list = document.getElementById("attributes");
const place = `attributes ${list.dataset.scope}`;
const here = JSON.parse(list.dataset.found);
const typeNames = JSON.parse(list.dataset.types);

const all = [...JSON.parse(sessionStorage[place] ?? "[]"), ...here].slice(-REMEMBERED_MAX);
const known = new Map(all.map(([path, type, name]) => [path, { path, type, name }]));
try {
  sessionStorage[place] = JSON.stringify([...known.values()].map(Object.values));
} catch {
  // The storage is full. This page's attributes are still offered.
}

export const attributes = [...known.values()].sort((a, b) => a.path.localeCompare(b.path));
export const typeAt = (path) => known.get(path)?.type;

// `textOf` gives what an attribute is offered as, or nothing.
export function offer(datalist, textOf) {
  const offered = attributes.filter(textOf);
  datalist.replaceChildren(...offered.map((it) => new Option(typeNames[it.type], textOf(it))));
}
