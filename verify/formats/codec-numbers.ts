import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

// Reads the numbers that identify the types of message and record out of the source text of the protocols' codecs.

const librarySource = join(import.meta.dirname, '../../packages/synod/src')
const protocols = join(librarySource, 'protocols')

/** All protocols, except those whose messages travel inside the messages of `lock-step` and have no numbers. */
export const numberedProtocols: readonly string[] = readdirSync(protocols, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name)
  .filter((name) => !readFileSync(join(protocols, name, 'codec.ts'), 'utf8').includes('= lockStepCodec('))

/** A protocol's types of message and record, each as its number and name, such as `2 prepare`. */
export type Numbered = Readonly<Record<'messages' | 'records', readonly string[]>>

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
function chainCodecNumbers(source: string): Numbered {
  const shared = readFileSync(join(librarySource, 'chain/chain-codec.ts'), 'utf8')
  // A codec lists its messages before it calls `blockForms`, and its records after that.
  const [ownMessages = '', ownRecords = ''] = source.split('blockForms(')
  return {
    messages: [...formsIn(functionIn(shared, 'exchangeForms')), ...formsIn(ownMessages)],
    records: [...formsIn(functionIn(shared, 'blockForms')), ...formsIn(ownRecords)],
  }
}

/** The numbers that a protocol's codec.ts assigns. */
export function codecNumbers(protocol: string): Numbered {
  const source = readFileSync(join(protocols, protocol, 'codec.ts'), 'utf8')
  if (source.includes('chainCodec<')) return chainCodecNumbers(source)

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
