/**
 * Multi-Paxos, a replicated log in which each slot is an instance of Paxos. One leader runs phase 1 for all slots at
 * once.
 *
 * ```ts
 * const paxos = new MultiPaxos(env, defaultMultiPaxosOptions) // env provides messages, timers and storage
 * paxos.restore(paxos.bootstrap(simpleMembership(['a', 'b', 'c'])))
 * paxos.start()
 * paxos.receive(message, from) // for each message; call paxos.timeout(name) for each timer
 * if (paxos.status.leading) paxos.propose(command) // each member then calls env.decide(index, term, command)
 * ```
 *
 * See protocols/multi-paxos/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { multiPaxosCodec } from '../protocols/multi-paxos/codec.ts'
export type { Durable, Message, Value } from '../protocols/multi-paxos/messages.ts'
export type { MultiPaxosEnvironment } from '../protocols/multi-paxos/multi-paxos-context.ts'
export { defaultMultiPaxosOptions, type MultiPaxosOptions } from '../protocols/multi-paxos/options.ts'
export { MultiPaxos, type MultiPaxosState } from './legacy/adapters/multi-paxos.ts'
export * from './legacy/multi-paxos.ts'
