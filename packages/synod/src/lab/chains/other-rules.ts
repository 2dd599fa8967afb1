// A short run before each plan, in which an operator gives one node another value of an option that decides validity.
// The operator makes that mistake twice, at the node's first start and at a restart, and corrects it each time.

import type { NodeId } from '../../core/index.ts'
import { Draws, pick, type ContestContext, type Contests } from '../../simulator/index.ts'
import type { AnyState, ChainDescription, ChainOptions, ChainParticipant } from './chain-description.ts'
import { FounderWorld } from './founder-world.ts'

const refusesPeers = 'a node with other rules is refused, and told which option differs'
const keepsRules = 'a stored chain starts only with its own rules'

/** With the right options, every chain decides a block long before this many block intervals have passed. */
const intervalsToDecideMax = 200

/** The nodes of any chain, as far as these checks need them. */
type Founders<Options extends ChainOptions> = Pick<
  FounderWorld<never, never, never, Options>,
  'start' | 'run' | 'reports'
> & {
  host(id: NodeId): { readonly phase: string; readonly protocol: { readonly state: AnyState } }
  readonly world: { node(id: NodeId): { readonly halted: { readonly message: string } | undefined } }
}

/** The node that gets a wrong option, with that option's name and the change that makes it wrong. */
interface Mistake<Options> {
  readonly node: NodeId
  readonly name: string
  readonly change: Partial<Options>
}

export function otherRulesContests<
  P extends ChainParticipant<State, Message, Durable>,
  State extends AnyState,
  Message,
  Durable,
  Options extends ChainOptions,
>(description: ChainDescription<P, State, Message, Durable, Options>): Contests {
  const run = (context: ContestContext): void => {
    const { seed, log } = context
    const stream = new Draws(seed).for('other rules')
    const nodes = ['a', 'b', 'c'].slice(0, pick(stream, [2, 3]))
    const noSettings = null
    const options = description.options(noSettings, nodes)

    const [name, change] = pick(stream, changesOf(options, description.ownRules))
    const mistake = { node: pick(stream, nodes), name, change }

    const founders = new FounderWorld<P, Message, Durable, Options>({
      seed,
      nodes,
      options,
      codec: description.codec,
      make: (env, ownOptions, signatures) => description.make(env, nodes, ownOptions, noSettings, signatures),
      log: log && ((id, level, message) => (level === 'debug' ? undefined : log(id, message))),
    })

    log?.(mistake.node, `starts with another \`${name}\``)
    checkFirstStart(founders, nodes, mistake, context)
    log?.(mistake.node, `restarts with another \`${name}\``)
    checkRestart(founders, mistake, context)
  }

  return { perPlan: 1, checks: [refusesPeers, keepsRules], goals: [], run }
}

/** One change for each option that must be the same on all nodes. The list is independent of the protocol's own. */
function changesOf<Options extends ChainOptions>(
  options: Options,
  ownRules: readonly (keyof Options & string)[],
): (readonly [string, Partial<Options>])[] {
  const { genesis } = options
  const numbers = ['reward', 'maturity', 'blockInterval', 'paymentsMax', ...ownRules] as const

  const changes: (readonly [string, object])[] = [
    ...numbers.map((name) => [name, { [name]: Number(options[name]) + 1 }] as const),
    ['genesis.time', { genesis: { ...genesis, time: genesis.time - 1 } }],
    ['genesis.balances', { genesis: { ...genesis, balances: { ...genesis.balances, extra: 1 } } }],
  ]
  return changes
}

function checkFirstStart<Options extends ChainOptions>(
  founders: Founders<Options>,
  nodes: readonly NodeId[],
  { node, name, change }: Mistake<Options>,
  context: ContestContext,
): void {
  const stateOf = (id: NodeId): AnyState => founders.host(id).protocol.state
  const haveAllDecided = (): boolean => nodes.every((id) => stateOf(id).decided.length > 0)
  context.checks?.set(refusesPeers, true)

  for (const id of nodes) founders.start(id, id === node ? change : {})
  if (founders.run(intervalsToDecideMax, haveAllDecided))
    context.violation(refusesPeers, `all nodes decide blocks, although ${node} has another \`${name}\``)

  const uninformed = nodes.find((id) => founders.reports.get(id)?.some((text) => text.includes(name)) !== true)
  if (uninformed !== undefined)
    context.violation(refusesPeers, `${uninformed} does not report that ${node} has another \`${name}\``)

  founders.start(node)
  if (!founders.run(intervalsToDecideMax, haveAllDecided))
    context.violation(refusesPeers, `the chain does not begin after ${node} has corrected its \`${name}\``)
}

function checkRestart<Options extends ChainOptions>(
  founders: Founders<Options>,
  { node, name, change }: Mistake<Options>,
  context: ContestContext,
): void {
  const hasOpened = (): boolean => founders.host(node).phase !== 'opening'
  context.checks?.set(keepsRules, true)

  founders.start(node, change)
  founders.run(1, hasOpened)
  if (founders.world.node(node).halted?.message.includes(name) !== true)
    context.violation(keepsRules, `${node} restarts with another \`${name}\`, and does not stop with that name`)

  founders.start(node)
  founders.run(1, hasOpened)
  if (founders.host(node).phase !== 'running')
    context.violation(keepsRules, `${node} does not run after its \`${name}\` has been changed back`)
}
