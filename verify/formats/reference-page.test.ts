import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { allFormats } from './all-formats.ts'
import { codecNumbers, numberedProtocols, type Numbered } from './codec-numbers.ts'

// Goal: the numbers of messages and records agree between each codec, docs/contribute/formats.md and the golden
// samples. Method: read the tables of numbers in the codec's source, and the page's lists, which have
// titles like `raft: records`.

const root = join(import.meta.dirname, '../..')
const page = readFileSync(join(root, 'docs/contribute/formats.md'), 'utf8')

/** The parts of the page that begin with a heading or a bold name, by folder name: `**Lock step.**` is `lock-step`. */
const sections = new Map(
  page.split(/^(?=## |\*\*)/m).map((section) => {
    const [, name = ''] = /^(?:## |\*\*)([\w -]+)/.exec(section) ?? []
    return [name.toLowerCase().replaceAll(' ', '-'), section]
  }),
)

/**
 * The numbers in the protocol's section of the page. Each list there is a code block. Its first line is a title such as
 * `raft: records`, and each entry begins with a number and a name.
 */
function documentedFor(protocol: string): Numbered {
  const section = sections.get(protocol) ?? ''
  const numbered: Record<'messages' | 'records', string[]> = { messages: [], records: [] }
  for (const [, title = '', lines = ''] of section.matchAll(/```\n(.*)\n([^`]*)```/g)) {
    const names = [...lines.matchAll(/^\d+ \w+/gm)].map(([name]) => name)
    if (title.includes('messages')) numbered.messages.push(...names)
    if (title.includes('records')) numbered.records.push(...names)
  }
  return numbered
}

describe('docs/contribute/formats.md', () => {
  test.each(numberedProtocols)('has the numbers of %s', (protocol) => {
    const written = codecNumbers(protocol)
    expect(written.messages, 'the codec has a table `const messageTags = { … } as const`').not.toEqual([])
    expect(documentedFor(protocol), `the page has a part that begins with **${protocol}.**`).toEqual(written)
  })
})

/** A golden sample is an example of a message or record. Its bytes begin with a length (4 bytes) and then the number. */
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
  const { messages, records } = codecNumbers(engine)
  const numbers = (names: readonly string[]): Set<number> => new Set(names.map((name) => Number.parseInt(name, 10)))

  expect(sampledNumbers(engine, 'message')).toEqual(numbers(messages))
  expect(sampledNumbers(engine, 'record')).toEqual(numbers(records))
})
