// Ranks pages for a question in the reader's own words. Sphinx's search shows only the pages that
// have every word, and orders equal ones by name. Here a page needs only some of the words. A rare
// word counts more than a common one, and a word in a heading more than one in the text.
"use strict";

// How much a page's length lowers its score, as in BM25. Without it the longest pages would win.
const LENGTH_WEIGHT = 0.3;
const TITLE_WEIGHT = 3;
const HEADING_WEIGHT = 2;
// These pages have many of a question's words, but seldom say what to do.
const BACKGROUND = /design|^ARCHITECTURE|^CHANGELOG|^docs\/index/;
const BACKGROUND_WEIGHT = 0.6;
// Common in questions and rare in the manual, so they would count most.
const FILLERS = "anyone anything can get happens know many much need possible want way will";
// Pages far below the best one have only the question's common words.
const SHARE_OF_BEST_MIN = 0.2;

for (const word of FILLERS.split(" ")) stopwords.add(word);

const pagesIn = (index, word) => (Object.hasOwn(index, word) ? [index[word]].flat() : []);

// A word that no page has may be part of a longer one, such as a metric's name.
function pagesWith(word) {
  const { terms, titleterms } = Search._index;
  const exact = [...pagesIn(terms, word), ...pagesIn(titleterms, word)];
  if (exact.length > 0 || word.length < 3) return new Set(exact);
  const entries = [...Object.entries(terms), ...Object.entries(titleterms)];
  return new Set(entries.flatMap(([term, pages]) => (term.includes(word) ? pages : [])));
}

function lengthFactors() {
  const lengths = Search._index.docnames.map(() => 0);
  for (const page of Object.values(Search._index.terms).flat()) lengths[page] += 1;
  const mean = lengths.reduce((sum, each) => sum + each) / lengths.length;
  return lengths.map((length) => 1 / (1 - LENGTH_WEIGHT + (LENGTH_WEIGHT * length) / mean));
}

// Returns for each page the heading that fits the words best. A page's title has no anchor.
function bestHeadings(rarities) {
  const stemmer = new Stemmer();
  const best = new Map();
  for (const [text, places] of Object.entries(Search._index.alltitles)) {
    const words = splitQuery(text.toLowerCase()).filter((word) => !stopwords.has(word));
    const stems = new Set(words.map((word) => stemmer.stemWord(word)));
    const found = [...stems].filter((stem) => rarities.has(stem));
    const rarity = found.reduce((sum, stem) => sum + rarities.get(stem), 0);
    for (const [page, anchor] of places) {
      const score = rarity * Math.sqrt(found.length / stems.size) * (anchor ? HEADING_WEIGHT : TITLE_WEIGHT);
      if (score > (best.get(page)?.score ?? 0)) best.set(page, { text, anchor, score });
    }
  }
  return best;
}

function rankPages(words) {
  const { docnames, filenames, titles } = Search._index;
  const factors = lengthFactors();
  const rarities = new Map();
  const scores = docnames.map(() => 0);
  for (const word of words) {
    const pages = pagesWith(word);
    rarities.set(word, Math.log((docnames.length + 1) / (pages.size + 0.5)));
    for (const page of pages) scores[page] += rarities.get(word) * factors[page];
  }
  const headings = bestHeadings(rarities);
  for (const [page, heading] of headings) scores[page] += heading.score;
  docnames.forEach((name, page) => (scores[page] *= BACKGROUND.test(name) ? BACKGROUND_WEIGHT : 1));
  const least = SHARE_OF_BEST_MIN * Math.max(...scores);
  return scores.flatMap((score, page) => {
    if (score <= least) return [];
    const { text, anchor } = headings.get(page) ?? {};
    const [title, hash] = anchor ? [`${titles[page]} > ${text}`, `#${anchor}`] : [titles[page], ""];
    return [[docnames[page], title, hash, null, score, filenames[page], SearchResultKind.text]];
  });
}

// A result's excerpt is fetched from its page, which a browser forbids for files.
if (location.protocol === "file:") DOCUMENTATION_OPTIONS.SHOW_SEARCH_SUMMARY = false;

// Sphinx shows the last result first.
Search._performSearch = (_query, words) => {
  document.getElementById("search-progress")?.replaceChildren();
  return rankPages(words).sort((one, other) => one[4] - other[4]);
};
