import { UsageError } from '../../../base/exit.ts'

/** A command of `synod chain dev`, which reads one from each line of standard input. `helpText` explains them. */
export type DevCommand =
  | { readonly type: 'pay'; readonly from: string; readonly to: string; readonly amount: number; readonly at: string }
  | { readonly type: 'partition'; readonly groups: readonly (readonly string[])[] }
  | { readonly type: 'join'; readonly node: string }
  | { readonly type: 'elect'; readonly producers: readonly string[]; readonly voters: readonly string[] }
  | { readonly type: 'wait'; readonly blocks: number }
  | { readonly type: 'heal' | 'accounts' | 'status' | 'help' | 'quit' }

export const helpText = `pay alice bob 10 at a    submit a payment from alice to node a
partition a b | c d      split the network
heal                     reconnect the network
join e                   add a node with an empty disk: e, f, g or h
elect a b c e            DPoS: vote for these producers with all stake
elect a b c e at a b c   DPoS: vote with the stake of a, b and c only
accounts                 show each account's balance
status                   show the chain's length, and how much of it is decided
wait 3                   wait until all are three blocks past the longest chain
quit`

/** The nodes with which every chain begins. Under proof of stake, they hold all the stake. */
export const founders: readonly string[] = ['a', 'b', 'c', 'd']
/** The nodes that may join. The founders must know their public keys in advance. */
export const joiners: readonly string[] = ['e', 'f', 'g', 'h']

/**
 * Parses one line of input. `members` are the names of the running nodes. Returns undefined if the line is empty or a
 * comment, and throws `UsageError` if it is invalid.
 */
export function parseCommand(
  line: string,
  members: readonly string[],
  accounts: readonly string[],
): DevCommand | undefined {
  const withoutComment = line.replace(/#.*/, '')
  // The spaces make `|` a word of its own, even in `a b|c d`.
  const [name = '', ...words] = withoutComment.replaceAll('|', ' | ').trim().split(/\s+/)

  const type = name.toLowerCase()
  switch (type) {
    case '':
      return undefined
    case 'pay':
      return parsePayment(words, members, accounts)
    case 'partition':
      return { type: 'partition', groups: parseGroups(words, members) }
    case 'join':
      return parseJoin(words, members)
    case 'elect':
      return parseElection(words, members)
    case 'wait':
      if (words.length > 1) throw new UsageError(`wait takes one number of blocks, found ${words.join(' ')}`)
      return { type: 'wait', blocks: parseCount(words[0] ?? '1', 'wait') }
    case 'heal':
    case 'accounts':
    case 'status':
    case 'help':
    case 'quit':
      if (words.length > 0) throw new UsageError(`${name} takes no arguments, found ${words.join(' ')}`)
      return { type }
    default:
      throw new UsageError(`unknown command ${name}: type help`)
  }
}

/** Parses `FROM TO AMOUNT`, which may be followed by `at NODE`. By default, the payment goes to the first node. */
function parsePayment(words: readonly string[], members: readonly string[], accounts: readonly string[]): DevCommand {
  const [from = '', to = '', amount = '', preposition = 'at', at = members[0] ?? ''] = words
  const hasValidLength = words.length === 3 || words.length === 5
  if (!hasValidLength || preposition !== 'at') throw new UsageError('expected a payment such as: pay alice bob 10 at a')

  for (const account of [from, to]) {
    if (!accounts.includes(account))
      throw new UsageError(`unknown account ${account}: use one of ${accounts.join(', ')}`)
  }
  if (!members.includes(at)) throw new UsageError(`unknown node ${at}: use one of ${members.join(', ')}`)

  return { type: 'pay', from, to, amount: parseCount(amount, 'pay'), at }
}

function parseJoin(words: readonly string[], members: readonly string[]): DevCommand {
  const [node = ''] = words
  const free = joiners.filter((id) => !members.includes(id))

  if (words.length === 1 && members.includes(node)) throw new UsageError(`${node} is already running`)
  if (free.length === 0) throw new UsageError(`no more nodes can join: ${joiners.join(', ')} are running`)
  if (words.length !== 1 || !free.includes(node))
    throw new UsageError(`name one of ${free.join(', ')}, as in: join ${free[0]}`)

  return { type: 'join', node }
}

/**
 * Parses `PRODUCERS`, which may be followed by `at VOTERS`. Both are lists of nodes, separated by spaces or commas. By
 * default, all founders vote.
 */
function parseElection(words: readonly string[], members: readonly string[]): DevCommand {
  const names = words.flatMap((word) => word.split(',')).filter((word) => word !== '')
  const positionOfAt = names.indexOf('at')
  const producers = positionOfAt < 0 ? names : names.slice(0, positionOfAt)
  const voters = positionOfAt < 0 ? founders : [...new Set(names.slice(positionOfAt + 1))]
  if (producers.length === 0 || voters.length === 0)
    throw new UsageError('expected a vote such as: elect a b c e, or: elect a b c e at a b')

  const unknown = [...producers, ...voters].find((id) => !members.includes(id))
  if (unknown !== undefined) {
    const advice = joiners.includes(unknown) ? `type join ${unknown} first` : `use one of ${members.join(', ')}`
    throw new UsageError(`unknown node ${unknown}: ${advice}`)
  }

  // The chain has as many seats for producers as it has founders.
  if (producers.length > founders.length || new Set(producers).size < producers.length)
    throw new UsageError(`name at most ${founders.length} producers, each of them once`)

  const withoutStake = voters.find((id) => !founders.includes(id))
  if (withoutStake !== undefined) throw new UsageError(`${withoutStake} has no stake: vote at ${founders.join(', ')}`)

  return { type: 'elect', producers, voters }
}

/** Parses the sides of a partition, such as `a b | c d`. Each member must be on exactly one. */
function parseGroups(words: readonly string[], members: readonly string[]): string[][] {
  const groups = words
    .join(' ')
    .split('|')
    .map((group) => group.split(/[\s,]+/).filter((word) => word !== ''))

  const hasSides = groups.length >= 2 && groups.every((group) => group.length > 0)
  const namesEachOnce = groups.flat().toSorted().join() === members.toSorted().join()
  if (!hasSides || !namesEachOnce)
    throw new UsageError(`name each of ${members.join(', ')} exactly once, as in: partition a b | c d`)

  return groups
}

function parseCount(text: string, command: string): number {
  const count = Number(text)
  if (/^\d+$/.test(text) && count > 0 && Number.isSafeInteger(count)) return count
  throw new UsageError(`${command} needs a positive integer, found ${text === '' ? 'nothing' : text}`)
}
