import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { hasTitle, parseEntries, readEntries, readMutants, whyStale } from './mutant.ts'
import { pitfallList, pitfallOf } from './pitfalls-page.ts'
import { fileFor } from './sample-mutant.ts'

// A mutant is a planted bug: an entry in verify/mutants that replaces a piece of source text, and names the test that
// must catch it. These tests find an entry that no longer fits the code, without the long run that applies them all.

/** All entries. Each names a test or a campaign (a series of random simulations) that must catch it, or both. */
const entries = readEntries()
/** The entries that name a test. */
const mutants = readMutants()

describe('the mutants', () => {
  test('match their source text and their tests', () => {
    expect(mutants.length).toBeGreaterThan(30)
    const stale = entries.filter((entry) => whyStale(entry) !== undefined)
    expect(stale.map((entry) => `${entry.file}, ${entry.name}: ${whyStale(entry)}`)).toEqual([])
    expect(entries.filter((entry) => entry.old === entry.new)).toEqual([])
  })

  test("are in their module's file", () => {
    expect(mutants.filter(({ file, module }) => file !== fileFor(module))).toEqual([])
    expect(globSync('verify/mutants/*/*.txt')).toEqual([])
  })

  test('have unique names', () => {
    expect(new Set(entries.map(({ name }) => name)).size).toBe(entries.length)
  })

  test('are rejected if an entry is malformed', () => {
    const body = 'a bug\nmodule: m\ntest: t\n--- old\nx\n--- new\n'
    const wellFormed = `## a\n${body}\n## b\n${body}y\n`
    const secondLacksName = `## a\n${body}\n${body}`
    const unknownCampaign = `## a\n${body.replace('test: t', 'campaign: t')}`

    expect(parseEntries('f', wellFormed).map((entry) => entry.new)).toEqual(['', 'y'])
    expect(() => parseEntries('f', secondLacksName)).toThrow('f: the entry "## a" is malformed')
    expect(() => parseEntries('f', body)).toThrow('malformed')
    expect(() => parseEntries('f', unknownCampaign)).toThrow('"t" is not a campaign')
  })

  test('are stale if a title was reworded, even a generated one', () => {
    // An entry quotes a part of its test's title. That part may include the text that replaces a placeholder.
    const source = "test.each(engines)('%s elects a leader', run)"

    expect(hasTitle(source, 'a leader')).toBe(true)
    expect(hasTitle(source, 'raft elects')).toBe(true)
    expect(hasTitle(source, 'a primary')).toBe(false)
    expect(hasTitle(source, 'raft chooses a leader')).toBe(false)
  })

  test('name a test or a campaign', () => {
    expect(entries.filter((entry) => entry.test === undefined && entry.campaigns.length === 0)).toEqual([])
  })
})

/** `upTo('A', 3)` is A1, A2 and A3. */
function upTo(letter: string, last: number): string[] {
  return Array.from({ length: last }, (_, i) => `${letter}${i + 1}`)
}

/** The pitfalls that verify/pitfalls.md must list, by subject. It may list more. */
const requiredPitfalls = Object.values({
  persistence: upTo('A', 13),
  raft: upTo('B', 14),
  paxos: upTo('C', 9),
  reads: ['D1', 'D2', 'D3', 'D4', 'D7'],
  membership: upTo('E', 10),
  snapshots: upTo('F', 5),
  clients: ['G2', 'G3', 'G5', 'G7', 'G9'],
  pbft: upTo('I', 30),
  synchronousAgreement: upTo('J', 12),
  randomizedConsensus: upTo('K', 9),
  failureDetectors: upTo('L', 12),
  httpAndGrpc: upTo('W', 10),
}).flat()

// A pitfall is a known bug of other systems. It has a number such as B6, which is part of its mutants' names.
// `pitfallOf` returns that number for a mutant, or undefined if the mutant belongs to no pitfall.
describe('verify/pitfalls.md', () => {
  const page = 'verify/pitfalls.md'

  test('lists the mutants. UPDATE=1 regenerates the list', () => {
    const text = readFileSync(page, 'utf8')
    const betweenMarkers = /(?<=<!-- made from mutants\/.*-->\n)[^]*(?=\n<!-- end -->)/
    const current = text.replace(betweenMarkers, `\n${pitfallList(mutants)}`)

    if (process.env['UPDATE'] !== undefined) writeFileSync(page, current)
    else expect(text).toBe(current)
  })

  test('lists every pitfall, with a mutant or as impossible by design', () => {
    // An impossible pitfall is listed as `- [A4](link), text`. The line of a mutant has a colon in place of the comma.
    const impossibleLines = readFileSync(page, 'utf8').matchAll(/^- \[([A-Z]\d+)\]\(\S+\), /gm)
    const impossible = Array.from(impossibleLines, ([, number]) => number)
    const listed = new Set([...mutants.map(pitfallOf), ...impossible])

    expect(requiredPitfalls.filter((number) => !listed.has(number))).toEqual([])
  })

  test.each(mutants.filter((mutant) => pitfallOf(mutant) !== undefined))(
    '$name: a test is named after its number',
    (mutant) => {
      // A pitfall may have several mutants. It is enough if the test of one of them carries the number.
      const number = pitfallOf(mutant) ?? ''
      const tests = mutants.filter((other) => pitfallOf(other) === number).map((other) => other.test)

      expect(tests.some((file) => isNamedAfter(file, number))).toBe(true)
    },
  )
})

/** Whether the pitfall's number is in the file's name, or in a tag such as "pitfalls B5 and B6:" in its text. */
function isNamedAfter(file: string, number: string): boolean {
  if (file.includes(`/pitfall-${number.toLowerCase()}-`)) return true
  // The tests of a `script.test.ts` are the files in its `testdata`.
  const scripts = file.endsWith('/script.test.ts') ? globSync(join(dirname(file), 'testdata/**/*.txt')) : []
  const title = new RegExp(`\\b[Pp]itfalls? [^:\\n]*\\b${number}\\b[^:\\n]*:`)
  return [file, ...scripts].some((path) => title.test(readFileSync(path, 'utf8')))
}
