/**
 * Practical Byzantine Fault Tolerance (PBFT). A group of 3f + 1 replicas agrees on the order of commands, even if f of
 * them crash, lie, or misbehave in any other way.
 *
 * One replica, the _primary_, proposes the order. If the primary makes no progress, the others replace it, which is
 * called a _view change_. The following program shows that with four replicas. Save it as `example.mjs`, and run
 * `node example.mjs`.
 *
 * ```ts
 * import { decodeUtf8, encodeUtf8, simpleMembership } from 'synod'
 * import { defaultPbftOptions, Pbft } from 'synod/pbft'
 * import { ManualWorld } from 'synod/testing'
 *
 * // A `ManualWorld` is a simulated network. It calls this function to create each node.
 * const world = new ManualWorld(['a', 'b', 'c', 'd'], (env, ids) => {
 *   const pbft = new Pbft(env, defaultPbftOptions)
 *
 *   // A replica learns the membership from the first record on its disk. Create that record, and load it.
 *   const firstRecord = pbft.bootstrap(simpleMembership(ids))
 *   pbft.restore(firstRecord)
 *
 *   // Replica a is the first primary. Make it faulty: it ignores every message.
 *   if (env.self === 'a') pbft.receive = () => {}
 *   return pbft
 * })
 *
 * // Replica c submits its first command. This simulated network does not verify the checksum.
 * const request = { origin: 'c', sequence: 1, checksum: 0, bytes: encodeUtf8('red') }
 * world.ask('c', (pbft) => pbft.propose(request))
 *
 * // Five simulated seconds are enough for the others to time out, and to replace a.
 * world.runFor(5000)
 *
 * for (const { id, command } of world.decided) {
 *   // A decision without a command is a no-op.
 *   if (!command) continue
 *
 *   const primary = world.node(id).status.leader
 *   console.log(`${id} executes ${decodeUtf8(command.bytes)}, and its primary is ${primary}`)
 * }
 *
 * // Prints:
 * // b executes red, and its primary is b
 * // c executes red, and its primary is b
 * // d executes red, and its primary is b
 * ```
 *
 * protocols/pbft/README.md explains the algorithm, and how this implementation differs from the published one.
 *
 * @module
 */
export { pbftCodec } from '../protocols/pbft/codec.ts'
export type { Durable, Message } from '../protocols/pbft/messages.ts'
export { defaultPbftOptions, type PbftOptions } from '../protocols/pbft/options.ts'
export type { PbftEnvironment } from '../protocols/pbft/pbft-context.ts'
export { Pbft } from '../protocols/pbft/pbft.ts'
export type { PbftState } from '../protocols/pbft/state.ts'
