/**
 * Replicates your own state machine. Run this example in three processes, with `node` set to `a`, `b` and `c`.
 *
 *     import { collections, replicate, table } from 'synod'
 *
 *     const tables = { hits: table<string, number>() }
 *
 *     const machine = collections(tables, {
 *       commands: {
 *         visit({ hits }, page: string) {
 *           hits.set(page, (hits.get(page) ?? 0) + 1)
 *         },
 *       },
 *       queries: { count: ({ hits }, page: string) => hits.get(page) ?? 0 },
 *     })
 *
 *     const site = await replicate({
 *       node: 'a', // start b and c in two more processes
 *       data: './data/a',
 *       members: { a: 'localhost:7001', b: 'localhost:7002', c: 'localhost:7003' },
 *       machine,
 *     })
 *     await site.commands.visit('/home') // takes effect exactly once
 *     const count = await site.queries.count('/home') // linearizable
 *
 * This entry point also exports the interfaces that protocols implement.
 *
 * @module
 */
export type { EngineName as ReplicationEngine } from '../assembly/names/index.ts'
export { collections, type CollectionsOptions } from '../machine/collections/collections.ts'
export type { TableKey } from '../machine/collections/keys.ts'
export {
  table,
  type ReadonlyTables,
  type Table,
  type TableDeclaration,
  type Tables,
  type TableSchema,
} from '../machine/collections/table.ts'
export type { CommandContext } from '../machine/contract/command-context.ts'
export type { Machine } from '../machine/contract/machine.ts'
export { StorageFailure, type StorageMachine } from '../machine/contract/storage.ts'
export type { Declarations } from '../machine/declared/handler-types.ts'
export { versioned, type VersionedDefinition } from '../machine/plain/versioned.ts'
export { reply, type AnswerOf, type EffectOf, type Reply } from '../machine/values/reply.ts'
export type { SurvivorChoice } from '../member/index.ts'
export type { ArchiveOptions } from '../replicate/archive/options.ts'
export type { ArchiveRestore } from '../replicate/archive/restore/option.ts'
export type { DirectoryBackup } from '../replicate/backup/log-replay.ts'
export { backupFromDirectory, repairFromPeers, restoreFromBackup } from '../replicate/backup/offline.ts'
export type { DirectoryBackupOptions } from '../replicate/backup/recover.ts'
export type { ClusterEvent } from '../replicate/base/event-types.ts'
export type { CallOptions, CommandOptions, ReadOptions } from '../replicate/calls/call-options.ts'
export { connect, type ConnectOptions, type MachineClient } from '../replicate/clients/connect.ts'
export type { ClientsOptions } from '../replicate/clients/options.ts'
export type { Perform } from '../replicate/leader/effects.ts'
export type { ReplicateOptions, ReplicateSigning } from '../replicate/options.ts'
export { replicate } from '../replicate/replicate.ts'
export type { Replicated } from '../replicate/replicated.ts'
export type { MemberTls as ReplicateTls, TlsFiles } from '../runtime/member-tls.ts'
export * from './browser.ts'
