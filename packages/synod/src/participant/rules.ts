// Keeps a blockchain's nodes on the same _rules_, the options that decide which blocks are valid. A node stores its
// rules in the file `rules`, and sends them in its handshake. A directory of release 0.2.0 lacks that file.

import { DiskError, type Halt, type Hello, type OptionValues, type Refusal, type SharedRules } from '../core/index.ts'
import { waitFor, waitOrThrow, type Task } from '../member/base/task.ts'
import { DirectoryUnusable, type Directory } from '../member/disk/directory.ts'
import { extensionIn, isContact, withExtension } from '../member/membership/contact.ts'

/** The field of a contact that has the rules, as a list of texts like "reward=50". */
const contactField = 'rules'

/** Adds the rules to a contact, the text with which a node introduces itself in a handshake. */
export function withRules(contact: string, values: OptionValues): string {
  const items = Object.entries(values).map(([name, value]) => `${name}=${value}`)
  return withExtension(contact, contactField, items)
}

function rulesIn(contact: string): OptionValues {
  const items = isContact(contact) ? extensionIn(contact, contactField) : []
  const entries = items.map((item) => {
    // A value may contain the separator too.
    const [name = '', ...valueParts] = item.split('=')
    return [name, valueParts.join('=')] as const
  })
  return Object.fromEntries(entries)
}

/** Refuses a peer whose handshake has other rules. A peer that sends none is accepted. */
export function refusalForRules({ from, to, contact }: Hello, own: OptionValues): Refusal | undefined {
  const difference = describeDifference(own, `on ${to}`, rulesIn(contact), `on ${from}`)
  if (difference === undefined) return undefined

  const advice = 'All nodes need the same rules: restart the one that is wrong with the options of the chain'
  return { code: 'engine-mismatch', message: `${difference}. ${advice}` }
}

/**
 * Gives both values of the first option that differs, and the names of any others. An option that only one side knows
 * is not compared.
 */
function describeDifference(
  own: OptionValues,
  ownPlace: string,
  other: OptionValues,
  otherPlace: string,
): string | undefined {
  const [first, ...more] = Object.keys(own).filter((name) => Object.hasOwn(other, name) && other[name] !== own[name])
  if (first === undefined) return undefined

  const values = `\`${first}\` is ${own[first]} ${ownPlace}, but ${other[first]} ${otherPlace}`
  return more.length === 0 ? values : `${values} (also different: ${more.map((name) => `\`${name}\``).join(', ')})`
}

/**
 * Restores the journal's records into the protocol, provided that they were written under the same rules, and stores
 * the rules if the directory lacks them. Otherwise it writes nothing, and returns the reason to halt.
 */
export function* restoreUnderRules<Durable>(
  directory: Directory,
  rules: SharedRules<Durable>,
  protocol: { restore(record: Durable): void },
  records: readonly Durable[],
): Task<Halt | undefined> {
  const stored = yield* waitFor<OptionValues | undefined | DirectoryUnusable | DiskError>((done) =>
    directory.readRules(done),
  )
  if (stored instanceof DiskError) throw stored
  if (stored instanceof DirectoryUnusable) return unreadableRules(stored)

  if (stored !== undefined) {
    const difference = describeDifference(rules.values, 'in the options', stored, 'in the stored chain')
    if (difference === undefined) {
      for (const record of records) protocol.restore(record)
      return undefined
    }

    // A node without blocks may still correct its options, for example after its peers have refused it.
    if (records.some((record) => rules.isBinding(record))) return changedRules(difference)
  }

  const problem = rules.restoreAndCheck(records)
  if (problem !== undefined) return invalidBlocks(problem)
  return yield* waitOrThrow((done) => directory.writeRules(rules.values, done))
}

function changedRules(difference: string): Halt {
  const message =
    `${difference}. The rules of a chain cannot change: start with the stored value, or begin a new chain in an empty ` +
    'directory. Only if this node has had a different value from all others, delete its file "rules" and use theirs'
  return { code: 'incompatible', message }
}

function invalidBlocks(problem: string): Halt {
  const message =
    `the stored blocks do not fit the options: ${problem}. The directory is unchanged. Start with the options that ` +
    'the chain has had so far'
  return { code: 'incompatible', message }
}

/** Unlike the other files, this one holds no promise, so the directory stays usable if it is lost. */
function unreadableRules(cause: DirectoryUnusable): Halt {
  const message = 'the file "rules" cannot be read: delete it, and start with the options that the chain has had so far'
  return { code: 'incompatible', message, cause }
}
