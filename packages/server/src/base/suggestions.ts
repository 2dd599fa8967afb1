/** The known word that is most similar to a misspelled one. Returns undefined if none is similar enough. */
export function closest(word: string, known: Iterable<string>): string | undefined {
  let best: string | undefined
  // A suggestion may differ in 40% of the letters, and in a short word in two. Start at the first distance beyond that.
  let bestDistance = Math.max(2, Math.ceil(word.length * 0.4)) + 1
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
  // `row[j]` is the distance between the first `i - 1` letters of `a` and the first `j` of `b`.
  let row = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const next = [i]
    for (let j = 1; j <= b.length; j++) {
      const replaced = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1)
      const deleted = (row[j] ?? 0) + 1
      const inserted = (next[j - 1] ?? 0) + 1
      next.push(Math.min(replaced, deleted, inserted))
    }
    row = next
  }
  return row[b.length] ?? 0
}
