import type { NodeId, Protocol } from '../../../core/index.ts'
import type { Envelope, NetworkKind, System } from '../../actors/system.ts'
import { RegisterClient, type AnswerCounts, type ClientState } from './client.ts'
import { isLinearizable, registerHistory, type RegisterHistory } from './history.ts'
import { nameOf, nothing, type RegisterEnvironment, type RegisterMessage } from './messages.ts'

export interface RegisterBounds {
  readonly clients: number
  readonly servers: number
  /** Default: `multiset`, in which messages arrive once and in any order. */
  readonly network?: NetworkKind
  /** Whether a response enters the history only if its client awaits it (`accepted`, the default), or always. */
  readonly answerCounts?: AnswerCounts
}

/** `Internal` is the type of the messages that servers send to each other. `never` means that they have no disk. */
type Server<State, Internal> = Protocol<State, RegisterMessage<Internal>, never>

export type RegisterSystem<State, Internal> = System<
  Protocol<State | ClientState, RegisterMessage<Internal>, never>,
  RegisterEnvironment<Internal>,
  RegisterHistory
>

/**
 * Builds a system for the model checker, in which servers replicate a register (a single value). Each client puts a
 * value, and then gets one. A property of the kind `always` must hold in every state, and one of the kind `sometimes`
 * in at least one.
 */
export function registerSystem<State, Internal extends { readonly type: string }>(
  { clients, servers, network = 'multiset', answerCounts = 'accepted' }: RegisterBounds,
  createServer: (env: RegisterEnvironment<Internal>, self: NodeId, peers: readonly NodeId[]) => Server<State, Internal>,
): RegisterSystem<State, Internal> {
  const nodes = Array.from({ length: servers + clients }, (_, i) => nameOf(i))
  return {
    nodes,
    make(env, self) {
      const index = nodes.indexOf(self)
      if (index < servers) {
        const peers = nodes.slice(0, servers).filter((node) => node !== self)
        return createServer(env, self, peers)
      }

      // The remaining nodes are clients.
      return new RegisterClient(env, index, servers, answerCounts)
    },
    // Clients call these two methods of their environment, and `history` records the calls.
    abilities: ['invoked', 'answered'],
    network,
    history: registerHistory,
    properties: [
      {
        kind: 'always',
        name: 'linearizable',
        brokenHistory: (history) =>
          isLinearizable(history) ? undefined : 'no order of the operations explains the answers',
      },
      // Some read must return a written value, and not the initial one (`nothing`). Otherwise a register could be
      // linearizable by never responding.
      {
        kind: 'sometimes',
        name: 'a value is read',
        sent: (message) => message.type === 'getOk' && 'value' in message && message.value !== nothing,
      },
    ],
  }
}

const messageTypeOrder = ['put', 'get', 'putOk', 'getOk']

/**
 * Compares messages in flight by sender, recipient, type and contents. A test compares our number of states with one
 * that the model checker Stateright has published. That search stops early, so the number depends on the order in which
 * it tries deliveries. This order reproduces it.
 */
export function bySourceAndDestination(
  a: Envelope<RegisterMessage<never>>,
  b: Envelope<RegisterMessage<never>>,
): number {
  return sortKey(a) < sortKey(b) ? -1 : 1
}

function sortKey({ from, to, message }: Envelope<RegisterMessage<never>>): string {
  const typeRank = messageTypeOrder.indexOf(message.type)
  const value = 'value' in message ? message.value : ''
  return `${from}${to}${typeRank} ${message.request} ${value}`
}
