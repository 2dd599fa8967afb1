/**
 * Practical Byzantine Fault Tolerance (PBFT). A group of 3f + 1 replicas agrees on the order of commands even if f of
 * them behave arbitrarily.
 *
 * ```ts
 * const pbft = new Pbft(env, defaultPbftOptions) // env provides messages, timers, storage and signatures
 * pbft.restore(pbft.bootstrap(simpleMembership(['a', 'b', 'c', 'd'])))
 * pbft.start()
 * pbft.propose(command) // each replica then calls env.decide(sequence, view, command)
 * pbft.receive(message, from) // for each message; call pbft.timeout(name) for each timer
 * ```
 *
 * See protocols/pbft/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { pbftCodec } from '../protocols/pbft/codec.ts'
export type { Durable, Message } from '../protocols/pbft/messages.ts'
export { defaultPbftOptions, type PbftOptions } from '../protocols/pbft/options.ts'
export type { PbftEnvironment } from '../protocols/pbft/pbft-context.ts'
export { Pbft } from './legacy/adapters/pbft.ts'
export type { PbftState } from '../protocols/pbft/state.ts'
export * from './legacy/pbft.ts'
