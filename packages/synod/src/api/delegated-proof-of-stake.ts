/**
 * A delegated proof-of-stake blockchain, modeled on EOS. Stakeholders elect producers, which take turns producing
 * blocks. A block is irreversible once more than two thirds of the producers have shown that they know it is confirmed.
 *
 * ```ts
 * const node = new DelegatedProofOfStake(env, ['a', 'b', 'c', 'd'], { ...defaultDelegatedProofOfStakeOptions, genesis }) // env provides messages, timers and storage
 * node.start() // produces a block in each of its turns
 * node.elect(['a', 'b', 'c'])
 * node.pay(signPayment({ chain, from, to, amount, sequence, expiry }, signer))
 * node.receive(message, from) // for each message; call node.timeout(name) for each timer
 * ```
 *
 * `env.adopt` reports each change to the chain, and `env.decide` reports each irreversible block.
 * See protocols/delegated-proof-of-stake/README.md for the algorithm.
 *
 * @module
 */
export { signChoice, type Choice } from '../protocols/delegated-proof-of-stake/choice.ts'
export { delegatedProofOfStakeCodec } from '../protocols/delegated-proof-of-stake/codec.ts'
export { DelegatedProofOfStake } from '../protocols/delegated-proof-of-stake/delegated-proof-of-stake.ts'
export type { Durable, Message } from '../protocols/delegated-proof-of-stake/messages.ts'
export { defaultDelegatedProofOfStakeOptions } from '../protocols/delegated-proof-of-stake/options.ts'
export type { DelegatedProofOfStakeOptions, Genesis } from '../protocols/delegated-proof-of-stake/options.ts'
export type { DelegatedProofOfStakeEnvironment } from '../protocols/delegated-proof-of-stake/delegated-proof-of-stake.ts'
export type { DelegatedProofOfStakeState } from '../protocols/delegated-proof-of-stake/state.ts'
export * from './legacy/delegated-proof-of-stake.ts'
