import { overlay, type Environment, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import { between, chance, pick, within, type Fault, type Plan } from '../../simulator/index.ts'

/**
 * Returns the plan's faults, plus heavy loss, long delays and short crashes from just before its first operation. On a
 * working network, the first attempt at a decision succeeds, and the rules for taking over from a failed attempt are
 * never used. 15% of the plans are left as they are.
 *
 * `pace` is the protocol's time scale, which is close to its timeouts.
 */
export function withRoughStart(stream: RandomState, plan: Plan, pace: Milliseconds): readonly Fault[] {
  const [first] = plan.operations
  const links = allLinks(plan.nodes)
  if (first === undefined || links.length === 0 || chance(stream, 0.15)) return plan.faults

  const period = { at: Math.max(0, first.at - 1), for: within(stream, 5 * pace, 20 * pace) }
  // The fraction of the messages that is lost.
  const share = within(stream, 40, 75) / 100
  const faults: Fault[] = [{ type: 'loss', ...period, share, links }]

  // In half of the plans, messages are also delayed and repeated, so that they arrive when their attempt is over.
  if (chance(stream, 0.5)) {
    const latency = { kind: 'exponential', min: 0.1, mean: Math.round(pace * between(stream, 0.1, 0.6)) } as const
    faults.push({ type: 'latency', ...period, latency, links })
    faults.push({ type: 'reordering', ...period, links })
    faults.push({ type: 'duplication', ...period, share: 0.3, links })
  }

  const crashes = within(stream, 0, 4)
  for (let i = 0; i < crashes; i++) {
    const at = period.at + within(stream, 0, 5 * pace)
    faults.push({ type: 'crash', node: pick(stream, plan.nodes), at, for: within(stream, pace / 10, pace) })
  }

  return [...plan.faults, ...faults]
}

/**
 * Returns an environment that loses seven in eight of the selected messages to other nodes. Callers select the messages
 * that spread a proposal. Each proposal then reaches only a minority, so different nodes hold different values, and a
 * later round has to choose among them.
 */
export function mostlyLosing<Message, Env extends Environment<Message, never>>(
  env: Env,
  isSelected: (message: Message) => boolean,
): Env {
  const send = (to: NodeId, message: Message): void => {
    const isLost = to !== env.self && isSelected(message) && env.choose(8) > 0
    if (!isLost) env.send(to, message)
  }
  return overlay(env, { send }) as Env
}

/** Every link between the nodes, in both directions, each written as `from>to`. */
export function allLinks(nodes: readonly NodeId[]): string[] {
  return nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => `${from}>${to}`))
}
