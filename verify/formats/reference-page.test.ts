import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { allFormats } from './all-formats.ts'

// Goal: the numbers of messages and records agree between each codec, docs/contribute/formats.md and the golden
// samples. Method: read the tables of numbers in the codec's source, and the page's lists, which have
// titles like `raft: records`.

const root = join(import.meta.dirname, '../..')
const page = readFileSync(join(root, 'docs/contribute/formats.md'), 'utf8')
const protocols = join(root, 'packages/synod/src/protocols')

/** The parts of the page that begin with a heading or a bold name, by folder name: `**Lock step.**` is `lock-step`. */
const sections = new Map(
  page.split(/^(?=## |\*\*)/m).map((section) => {
    const [, name = ''] = /^(?:## |\*\*)([\w -]+)/.exec(section) ?? []
    return [name.toLowerCase().replaceAll(' ', '-'), section]
  }),
)

/** All protocols, except those whose messages travel inside the messages of `lock-step` and have no numbers. */
const numberedProtocols = readdirSync(protocols, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name)
  .filter((name) => !readFileSync(join(protocols, name, 'codec.ts'), 'utf8').includes('= lockStepCodec('))

/** Entries such as `2 prepare`. */
type Numbered = Readonly<Record<'messages' | 'records', readonly string[]>>

/** Finds the entries that a blockchain's codec declares as `block: {`, followed by a line such as `number: 2,`. */
function formsIn(code: string): string[] {
  return [...code.matchAll(/(\w+): {\n +number: (\d+),/g)].map(([, what, number]) => `${number} ${what}`)
}

/** The code of a top-level function, up to its closing brace. */
function functionIn(source: string, name: string): string {
  const [, fromFunctionOn = ''] = source.split(`function ${name}`)
  const [code = ''] = fromFunctionOn.split('\n}\n')
  return code
}

/** The blockchains share some messages (`exchangeForms`) and records (`blockForms`), and each codec adds its own. */
function writtenByChain(source: string): Numbered {
  const shared = readFileSync(join(root, 'packages/synod/src/chain/chain-codec.ts'), 'utf8')
  // A codec lists its messages before it calls `blockForms`, and its records after that.
  const [ownMessages = '', ownRecords = ''] = source.split('blockForms(')
  return {
    messages: [...formsIn(functionIn(shared, 'exchangeForms')), ...formsIn(ownMessages)],
    records: [...formsIn(functionIn(shared, 'blockForms')), ...formsIn(ownRecords)],
  }
}

/** The numbers in the source of a protocol's codec. */
function writtenBy(protocol: string): Numbered {
  const source = readFileSync(join(protocols, protocol, 'codec.ts'), 'utf8')
  if (source.includes('chainCodec<')) return writtenByChain(source)

  /** Reads a table such as `const messageTags = { prepare: 1, promise: 2 } as const`. */
  const table = (name: string): string[] => {
    const body = new RegExp(`^const ${name} = {([^}]*)} as const$`, 'm').exec(source)?.[1] ?? ''
    return [...body.matchAll(/(\w+): (\d+)/g)].map(([, what, number]) => `${number} ${what}`)
  }
  // Ben-Or persists its messages as records, so it has one table for both.
  const commonTags = table('tags')
  return {
    messages: [...table('messageTags'), ...commonTags],
    records: [...table('recordTags'), ...commonTags],
  }
}

/** The numbers in the protocol's section of the page. */
function documentedFor(protocol: string): Numbered {
  const section = sections.get(protocol) ?? ''
  const numbered: Record<'messages' | 'records', string[]> = { messages: [], records: [] }
  // Each list is a code block, whose first line is the title.
  for (const [, title = '', lines = ''] of section.matchAll(/```\n(.*)\n([^`]*)```/g)) {
    const names = [...lines.matchAll(/^\d+ \w+/gm)].map(([name]) => name)
    if (title.includes('messages')) numbered.messages.push(...names)
    if (title.includes('records')) numbered.records.push(...names)
  }
  return numbered
}

describe('docs/contribute/formats.md', () => {
  test.each(numberedProtocols)('has the numbers of %s', (protocol) => {
    const written = writtenBy(protocol)
    expect(written.messages, 'the codec has a table `const messageTags = { … } as const`').not.toEqual([])
    expect(documentedFor(protocol), `the page has a part that begins with **${protocol}.**`).toEqual(written)
  })
})

/** A sample's number follows the four bytes of its length. */
const numberOffset = 4

/** The numbers that occur in a protocol's golden samples. */
function sampledNumbers(protocol: string, what: 'message' | 'record'): Set<number | undefined> {
  const { samples = [], version = 0 } = allFormats.find(({ name }) => name === protocol) ?? {}
  return new Set(
    samples.filter(({ name }) => name.startsWith(what)).map((sample) => sample.encode(version)[numberOffset]),
  )
}

const engines = ['raft', 'multi-paxos', 'pbft']

// One type may have several numbers, as Raft's `hardState` has. The compiler demands a sample only for each type.
test.each(engines)('every number of %s has a golden sample', (engine) => {
  const { messages, records } = writtenBy(engine)
  const numbers = (names: readonly string[]): Set<number> => new Set(names.map((name) => Number.parseInt(name, 10)))

  expect(sampledNumbers(engine, 'message')).toEqual(numbers(messages))
  expect(sampledNumbers(engine, 'record')).toEqual(numbers(records))
})
