/** The known word that is most similar to a misspelled one. Returns undefined if none is similar enough. */
export function closest(word: string, known: Iterable<string>): string | undefined {
  // A suggestion may differ in up to 40% of the letters. Even for a short word, two changes are allowed.
  const changesMax = Math.max(2, Math.ceil(word.length * 0.4))

  let best: string | undefined
  let bestDistance = changesMax + 1
  for (const candidate of known) {
    const changes = distance(word.toLowerCase(), candidate.toLowerCase())
    if (changes >= bestDistance) continue
    bestDistance = changes
    best = candidate
  }
  return best
}

/** The number of insertions, deletions and replacements between two words (Levenshtein 1965). */
function distance(a: string, b: string): number {
  // Fills a table row by row. In row `i`, column `j` has the distance between the first `i` letters of `a` and the
  // first `j` letters of `b`. A row depends only on the one before it.
  let previousRow = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const replaced = (previousRow[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1)
      const deleted = (previousRow[j] ?? 0) + 1
      const inserted = (row[j - 1] ?? 0) + 1
      row.push(Math.min(replaced, deleted, inserted))
    }
    previousRow = row
  }
  return previousRow[b.length] ?? 0
}
