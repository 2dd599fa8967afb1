import type { Environment, NodeId, Protocol } from '../../core/index.ts'
import type { NetworkKind, System } from '../actors/system.ts'

interface Message {
  readonly type: 'ping' | 'pong'
  readonly count: number
}

interface State {
  count: number
}

type Env = Environment<Message, never>

/**
 * One of two nodes that count together: a sends ping 0, b answers pong 0, a sends ping 1, and so on. A node accepts
 * only a message with its own count, and then increments that count. It has no disk and no timers.
 */
export class PingPong implements Protocol<State, Message, never> {
  state: State = { count: 0 }
  private readonly env: Env

  constructor(env: Env) {
    this.env = env
  }

  restore(): void {}

  start(): void {
    if (this.env.self === 'a') this.env.send('b', { type: 'ping', count: 0 })
  }

  receive({ type, count }: Message, from: NodeId): void {
    if (count !== this.state.count) return

    this.state.count++
    if (type === 'ping') this.env.send(from, { type: 'pong', count })
    else this.env.send(from, { type: 'ping', count: count + 1 })
  }

  timeout(): void {}
}

export interface PingPongBounds {
  /** The highest count. */
  readonly maxCount: number
  readonly network: NetworkKind
  readonly lossy: boolean
}

/** Describes two `PingPong` nodes to the model checker, which must find that their counts stay close. */
export function pingPong({ maxCount, network, lossy }: PingPongBounds): System<PingPong, Env> {
  return {
    nodes: ['a', 'b'],
    make: (env) => new PingPong(env),
    network,
    properties: [
      {
        kind: 'always',
        name: 'counts differ by one at most',
        broken: ({ nodes: [a, b] }) => {
          const difference = Math.abs((a?.state.count ?? 0) - (b?.state.count ?? 0))
          return difference > 1 ? 'they differ by more' : undefined
        },
      },
    ],
    bounds: {
      ...(lossy && { losses: 'any' }),
      // The nodes would count forever, so the search skips states beyond this limit, and its report says so.
      within: ({ count }) => count <= maxCount,
      withinText: `counts of ${maxCount}`,
    },
  }
}
