import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ofChangedFiles, ofNames } from './mutant-selection.ts'
import { headOf, rowOf } from './mutant-table.ts'
import { tryAll } from './mutant-trials.ts'
import { hasTitle, parseEntries, readEntries, readMutants, whyStale, type Mutant } from './mutant.ts'
import { pitfallList, pitfallOf } from './pitfalls-page.ts'

// Goal: a mutant that no longer fits its module is found here, not only in the long run that applies all mutants; and
// that run selects the right mutants and judges them correctly.

const mutants = readMutants()
const entries = readEntries()

/** Each protocol, each other module of the library, and each other package has a file. */
function fileFor(module: string): string {
  return `verify/mutants/${/^packages\/(?:synod\/src\/(?:protocols\/)?)?([^/]+)\//.exec(module)?.[1]}.txt`
}

function mutant(name: string, module = 'packages/synod/src/core/quorum.ts', test = module): Mutant {
  return {
    name,
    file: fileFor(module),
    description: 'it is wrong',
    module,
    test,
    old: 'a',
    new: 'b',
  }
}

describe('the mutants', () => {
  test('match their source text and their tests', () => {
    expect(mutants.length).toBeGreaterThan(30)
    const stale = entries.filter((entry) => whyStale(entry) !== undefined)
    expect(stale.map((entry) => `${entry.file}, ${entry.name}: ${whyStale(entry)}`)).toEqual([])
    expect(entries.filter((entry) => entry.old === entry.new)).toEqual([])
  })

  test("are in their module's file, and have unique names", () => {
    expect(mutants.filter(({ file, module }) => file !== fileFor(module))).toEqual([])
    expect(globSync('verify/mutants/*/*.txt')).toEqual([])
    expect(new Set(entries.map(({ name }) => name)).size).toBe(entries.length)
  })

  test('are rejected if an entry is malformed', () => {
    const body = 'a bug\nmodule: m\ntest: t\n--- old\nx\n--- new\n'
    expect(parseEntries('f', `## a\n${body}\n## b\n${body}y\n`).map((entry) => entry.new)).toEqual(['', 'y'])
    expect(() => parseEntries('f', `## a\n${body}\n${body}`)).toThrow('f: the entry "## a" is malformed')
    expect(() => parseEntries('f', body)).toThrow('malformed')
    expect(() => parseEntries('f', `## a\n${body.replace('test', 'campaign')}`)).toThrow('"t" is not a campaign')
  })

  test('are stale if a title was reworded, even a generated one', () => {
    const source = "test.each(engines)('%s elects a leader', run)"
    const titles = ['a leader', 'raft elects', 'a primary', 'raft chooses a leader']

    expect(titles.filter((title) => hasTitle(source, title))).toEqual(['a leader', 'raft elects'])
  })

  test('name a test or a campaign', () => {
    expect(entries.filter((entry) => entry.test === undefined && entry.campaigns.length === 0)).toEqual([])
  })
})

describe('verify/pitfalls.md', () => {
  const page = 'verify/pitfalls.md'

  test('lists the mutants. UPDATE=1 regenerates the list', () => {
    const text = readFileSync(page, 'utf8')
    const current = text.replace(
      /(?<=<!-- made from mutants\/.*-->\n)[^]*(?=\n<!-- end -->)/,
      `\n${pitfallList(mutants)}`,
    )

    if (process.env['UPDATE'] !== undefined) writeFileSync(page, current)
    else expect(text).toBe(current)
  })

  test('lists every pitfall, with a mutant or as impossible by design', () => {
    const numbers = (letter: string, last: number): string[] =>
      Array.from({ length: last }, (_, i) => `${letter}${i + 1}`)
    const wanted = [
      ...numbers('A', 13),
      ...numbers('B', 14),
      ...numbers('C', 9),
      'D1',
      'D2',
      'D3',
      'D4',
      'D7',
      ...numbers('E', 10),
      ...numbers('F', 5),
      'G2',
      'G3',
      'G5',
      'G7',
      'G9',
      ...numbers('I', 30).filter((number) => number !== 'I21'),
      ...numbers('J', 12),
      ...numbers('K', 9),
      ...numbers('L', 12),
      ...numbers('W', 10),
    ]

    const impossible = [...readFileSync(page, 'utf8').matchAll(/^- \[([A-Z]\d+)\]\(\S+\), /gm)].map(
      ([, number]) => number,
    )
    const known = new Set([...mutants.map(pitfallOf), ...impossible])
    expect(wanted.filter((number) => !known.has(number))).toEqual([])
  })

  test.each(mutants.filter((pitfall) => pitfallOf(pitfall) !== undefined))(
    '$name: a test is named after its number',
    (pitfall) => {
      const number = pitfallOf(pitfall) ?? ''
      const tests = mutants.filter((other) => pitfallOf(other) === number).map((other) => other.test)

      expect(tests.some((file) => isNamedAfter(file, number))).toBe(true)
    },
  )
})

function isNamedAfter(file: string, number: string): boolean {
  if (file.includes(`/pitfall-${number.toLowerCase()}-`)) return true
  // The tests of a `script.test.ts` are the files in its `testdata`.
  const scripts = file.endsWith('/script.test.ts') ? globSync(join(dirname(file), 'testdata/**/*.txt')) : []
  const title = new RegExp(`\\b[Pp]itfalls? [^:\\n]*\\b${number}\\b[^:\\n]*:`)
  return [file, ...scripts].some((path) => title.test(readFileSync(path, 'utf8')))
}

describe('the selection', () => {
  const quorum = mutant('b6-quorum')
  const lessor = mutant('g5-lease', 'packages/server/src/etcd/lessor.ts')
  const store = mutant('g7-store', 'packages/synod/src/store/store.ts')
  const raft = mutant('b1-commit', 'packages/synod/src/protocols/raft/replication.ts')
  const member = mutant(
    'f1-zero',
    'packages/synod/src/member/reads.ts',
    'packages/synod/test/member/member.sim.test.ts',
  )
  const all = [quorum, lessor, store, raft, member]

  test('accepts part of a name, and rejects one without a match', () => {
    expect(ofNames(all, [])).toEqual(all)
    expect(ofNames(all, ['g', 'b1-commit'])).toEqual([lessor, store, raft])
    expect(() => ofNames(all, ['g', 'z9'])).toThrow('no mutant is called z9')
  })

  test('takes a file by its name or its path, and then ignores the names of mutants', () => {
    const elsewhere = mutant('store-is-in-my-name')
    expect(ofNames([...all, elsewhere], ['store'])).toEqual([store])
    expect(ofNames(all, ['verify/mutants/raft.txt', 'server'])).toEqual([raft, lessor])
  })

  test.each([
    { what: 'source file', file: store.module, selected: [store] },
    { what: 'test', file: member.test, selected: [member] },
    { what: 'entry', file: quorum.file, selected: [quorum] },
  ])('takes a mutant whose $what has changed', ({ file, selected }) => {
    expect(ofChangedFiles(all, ['README.md', file])).toEqual(selected)
  })

  test('takes no mutant for a change to another file of the same module', () => {
    expect(ofChangedFiles(all, ['packages/synod/src/store/leases/leases.ts'])).toEqual([])
  })
})

describe('a trial', () => {
  let folder = ''
  beforeAll(() => (folder = mkdtempSync(join(tmpdir(), 'synod-mutants-'))))
  afterAll(() => rmSync(folder, { recursive: true }))

  /** Tries one mutant for each of `bodies`, which replaces `return 1` in the source. Returns each verdict as text. */
  async function outcomes(
    bodies: readonly string[],
    { cpuSeconds = 60, expected = 1, timeout = 60_000, source = 'export function one() { return 1 }' } = {},
  ): Promise<string[]> {
    const trialFolder = mkdtempSync(join(folder, 'trial-'))
    const [module, testFile] = [join(trialFolder, 'one.mjs'), join(trialFolder, 'one.test.mjs')]
    writeFileSync(module, source)
    writeFileSync(
      testFile,
      `import { expect, test } from '${import.meta.resolve('vitest')}'
       import { one } from './one.mjs'
       test('is one', async () => expect(await one()).toBe(${expected}), ${timeout})`,
    )

    const tried = bodies.map((body) => ({ ...mutant('wrong', module, testFile), old: 'return 1', new: body }))
    const verdicts = await tryAll(tried, { jobs: 1, cpuSeconds })
    return [...verdicts.values()].map(
      (verdict) => `${verdict.outcome}: ${'by' in verdict ? verdict.by.title : verdict.why}`,
    )
  }

  test('is independent of earlier trials, even if one crashed the process', async () => {
    const crash = "process.kill(process.pid, 'SIGKILL')"

    expect(await outcomes(['return 2', 'return 2 - 1', 'return renamed', 'return {{', crash, 'return 3'])).toEqual([
      'caught: is one',
      'survived: the tests pass',
      expect.stringMatching('error: the mutant uses a name that the source no longer has'),
      expect.stringMatching('error: outside a test'),
      expect.stringMatching('error: the process exited with SIGKILL'),
      'caught: is one',
    ])
  })

  test('is not a catch if the test fails because of an earlier mutant', async () => {
    const source = 'let cached; function compute() { return 1 }; export const one = () => (cached ??= compute())'

    expect(await outcomes(['return 2', 'return 2 - 1'], { source })).toEqual([
      'caught: is one',
      'survived: the tests pass',
    ])
  })

  test('also mutates the calls that a module makes while it is imported', async () => {
    const source = 'function unit() { return 1 }; const first = unit(); export const one = () => unit() / first'

    expect(await outcomes(['return 2', 'return 0'], { source })).toEqual(['survived: the tests pass', 'caught: is one'])
  })

  test('shares its thread with the other trials', async () => {
    expect(await outcomes(['return (globalThis.left = 2)', 'return globalThis.left ?? 1'])).toEqual([
      'caught: is one',
      'caught: is one',
    ])
  })

  test('is not a catch if the test hangs or loops', async () => {
    expect(await outcomes(['return new Promise(() => {})', 'for (;;);'], { cpuSeconds: 2, timeout: 10 })).toEqual([
      'timeout: "is one" reached its time limit',
      'timeout: over 2 s of CPU time',
    ])
  })

  test('is not a catch if the test also fails in the control run', async () => {
    expect(await outcomes(['return 2'], { expected: 3 })).toEqual([
      expect.stringMatching('error: "is one" also fails without the mutant: expected 1 to be 3'),
    ])
  })
})

describe('the table', () => {
  const by = {
    file: 'packages/synod/src/protocols/raft/raft.test.ts',
    id: '1',
    title: 'a leader commits',
    error: 'failed',
    meta: {},
  }

  test('aligns its columns', () => {
    expect(headOf(9)).toBe('mutant       time  caught by')
    expect([
      rowOf(mutant('b1-commit'), { outcome: 'caught', by, milliseconds: 1234 }, 9),
      rowOf(mutant('b6-quorum'), { outcome: 'caught', by, milliseconds: 700 }, 9),
      rowOf(mutant('g7'), { outcome: 'survived', why: 'the tests pass', milliseconds: 60 }, 9),
    ]).toEqual([
      'b1-commit   1.2 s  protocols/raft/raft: a leader commits',
      'b6-quorum   0.7 s  protocols/raft/raft: a leader commits',
      'g7          0.1 s  SURVIVED: the tests pass',
    ])
  })
})
