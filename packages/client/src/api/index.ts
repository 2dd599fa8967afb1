/**
 * A client for Synod and etcd.
 *
 *     import { connect } from 'synod/client'
 *
 *     const client = connect('localhost:2379')
 *     await client.put('greeting', 'hello')
 *     const lock = await client.lock('invoices')
 *     await writeInvoices({ signal: lock.signal, token: lock.token })
 *     await lock.release()
 *
 * @module
 */
export { connect } from '../connect.ts'
export type { Change, Changes } from '../watches/changes.ts'
export type { Client } from '../client.ts'
export type { Entry } from '../entry.ts'
export { Compacted, LeaseLost, Rejected, Unknown } from '../errors.ts'
export type { Bytes, Keys } from '../keys.ts'
export type { Lease } from '../leases/lease.ts'
export type { Lock } from '../locks/lock.ts'
export type { Credentials } from '../cluster/login.ts'
export type { Mirror } from '../watches/mirror.ts'
export type {
  CallOptions,
  ConnectOptions,
  DeleteOptions,
  GetOptions,
  LeadersOptions,
  LockOptions,
  MirrorOptions,
  PagesOptions,
  PutOptions,
  RegisterOptions,
  RetryOptions,
  TryLockOptions,
  WatchOptions,
} from '../options.ts'
export type { Registration } from '../leases/registration.ts'
export type {
  AnswerOf,
  AnswersOf,
  Condition,
  Delete,
  Deleted,
  Found,
  Get,
  Operation,
  Outcome,
  Put,
  Stored,
  Transaction,
  Written,
} from '../transaction.ts'
