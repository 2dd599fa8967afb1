// A chain's ID covers only its genesis. Other options, such as `reward`, decide as well which blocks are valid and what
// the balances are. This file describes those options to the host, and checks a stored chain against them.

import { AssertionFailed, encodeUtf8, sha256, type OptionValues, type SharedRules } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import type { ChainNode } from './chain-node.ts'
import type { ChainBlock } from './chain.ts'
import { initialLedger, Ledger, type LedgerRules } from './ledger.ts'

/** The options that all chains must share. */
interface CommonOptions extends LedgerRules {
  readonly genesis: { readonly time: number; readonly balances: Readonly<Record<string, number>> }
  readonly blockInterval: number
  readonly paymentsMax: number
}

interface RestorableNode<Block extends ChainBlock, Derived, Durable> extends ChainNode<Block, Derived> {
  readonly options: CommonOptions
  restore(record: Durable): void
}

/** What one protocol adds to the common rules. */
interface ProtocolRules {
  /** The protocol's own options that decide validity. */
  readonly options: Readonly<Record<string, unknown>>
  /** The options that can make `restore` fail, as a phrase for an error message. */
  readonly readByRestore: string
  /** Checks the restored blocks against the protocol's own rules, and returns the problem if there is one. */
  readonly problem: () => string | undefined
}

/** A longer value is replaced by its hash, because all values must fit in a handshake. */
const valueLengthMax = 80

/** Describes a node's rules to its host. */
export function sharedRulesOf<Block extends ChainBlock, Derived, Durable extends object>(
  node: RestorableNode<Block, Derived, Durable>,
  protocolRules: ProtocolRules,
): SharedRules<Durable> {
  return {
    values: valuesOf(node.options, protocolRules.options),
    isBinding: hasBlock,
    restoreAndCheck: (records) =>
      genesisProblem(node, records) ??
      restoreProblem(node, records, protocolRules.readByRestore) ??
      blockSizeProblem(node) ??
      ledgerProblem(node) ??
      protocolRules.problem(),
  }
}

function valuesOf(options: CommonOptions, protocolOptions: ProtocolRules['options']): OptionValues {
  const { genesis, reward, maturity, blockInterval, paymentsMax } = options
  const genesisFields = { 'genesis.time': genesis.time, 'genesis.balances': genesis.balances }
  const all = { ...genesisFields, reward, maturity, blockInterval, paymentsMax, ...protocolOptions }
  return Object.fromEntries(Object.entries(all).map(([name, value]) => [name, textOf(value)]))
}

/** Writes a value so that equal values give equal texts, whatever the order of their keys. */
function textOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value)

  const entries = Object.entries(value)
  const sorted = Array.isArray(value) ? value : Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  const json = JSON.stringify(sorted)
  if (json.length <= valueLengthMax) return json
  return `${entries.length} entries with the hash ${sha256(encodeUtf8(json)).slice(0, 32)}`
}

function hasBlock(record: object): record is { readonly block: ChainBlock } {
  return 'block' in record
}

/** Parents are stored before their children, so the first stored block names the genesis block that it was built on. */
function genesisProblem<Block extends ChainBlock, Derived>(
  { chain }: ChainNode<Block, Derived>,
  records: readonly object[],
): string | undefined {
  const storedId = records.find(hasBlock)?.block.parent
  const ownId = chain.ledger.chain
  if (storedId === undefined || storedId === ownId) return undefined
  return `they belong to the chain ${storedId}, but \`genesis\` describes the chain ${ownId}`
}

/** `restore` asserts that each stored block is valid, which holds only under the options that it was stored with. */
function restoreProblem<Durable>(
  node: { restore(record: Durable): void },
  records: readonly Durable[],
  suspects: string,
): string | undefined {
  try {
    for (const record of records) node.restore(record)
    return undefined
  } catch (error) {
    if (!(error instanceof AssertionFailed)) throw error
    return `one of them is invalid with this value of ${suspects} (failed check: ${error.message})`
  }
}

function blockSizeProblem<Block extends ChainBlock, Derived>({
  chain,
  options,
}: RestorableNode<Block, Derived, never>): string | undefined {
  for (const { block, height } of chain.tree.arrivedSince(1)) {
    const { length } = block.payments
    if (length > options.paymentsMax)
      return `block ${height} has ${length} payments, but \`paymentsMax\` is ${options.paymentsMax}`
  }
  return undefined
}

/**
 * A block is stored before its payments are checked, so a stored block may have been invalid all along. But the node
 * has certainly applied the last block that it decided, and the parent of the last block that it produced.
 */
function ledgerProblem<Block extends ChainBlock, Derived>(
  node: RestorableNode<Block, Derived, never>,
): string | undefined {
  const { state, chain, env, options } = node
  const lastOwn = chain.tree.byArrival().findLast(({ block }) => block.producer === env.self)

  for (const tip of [state.decided.at(-1), lastOwn?.block.parent]) {
    if (tip === undefined || canApply(node, tip)) continue
    return `their payments exceed the balances that result from \`reward\` ${options.reward} and \`maturity\` ${options.maturity}`
  }
  return undefined
}

/** Whether a new ledger accepts the branch that ends in `tip`. */
function canApply<Block extends ChainBlock, Derived>(
  { chain, options }: RestorableNode<Block, Derived, never>,
  tip: BlockId,
): boolean {
  // Proof of work applies blocks as it restores them, and removes those that the ledger rejects.
  if (chain.tree.get(tip) === undefined) return false

  const state = initialLedger(chain.ledger.chain, options.genesis.balances)
  const ledger = new Ledger(() => state, options)
  const [, ...afterGenesis] = [...chain.tree.ancestry(tip)].toReversed()
  return afterGenesis.every(({ block }) => typeof ledger.apply(block) !== 'string')
}
