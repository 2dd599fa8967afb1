import { isError } from 'synod/internal/core'
import { Code, type Unary } from 'synod/internal/grpc'
import { isPasswordHash, passwordBytesMax } from '../../users/bcrypt-hash.ts'
import { PasswordsClosed } from '../../users/passwords.ts'
import { refuse } from '../failures.ts'
import { serverStopped, tooManyRequests } from '../statuses.ts'
import type { Status } from '../statuses.ts'
import type { Parts } from './auth-state.ts'

// Hashes the passwords of calls on another thread, and refuses a call whose password cannot be hashed.

const passwordTooLong: Status = {
  code: Code.invalidArgument,
  message: `bcrypt: password length exceeds ${passwordBytesMax} bytes`,
}
const notAHash: Status = {
  code: Code.invalidArgument,
  message: 'synod: hashedPassword must be a base64-encoded bcrypt hash with a cost of 4 to 15',
}
const hashingFailed = (cause: Error): Status => ({
  code: Code.internal,
  message: 'internal error',
  reason: `the password could not be hashed: ${cause.message}`,
})

/** Waits for the password hashing thread, and calls `then` with its result. Refuses the call if the thread fails. */
export async function awaitHashing<Result>(
  call: Unary,
  result: Promise<Result>,
  then: (result: Result) => void,
): Promise<void> {
  const outcome = await result.catch((cause: Error) => cause)
  if (call.cancelled) return

  if (outcome instanceof PasswordsClosed) refuse(call, serverStopped)
  else if (isError(outcome)) refuse(call, hashingFailed(outcome))
  else then(outcome)
}

/**
 * Calls `then` with the hash to store. A client sends either a plain `password`, which is hashed here, or a hash that
 * it has computed itself. If it sends both, the password counts.
 */
export function hashPasswordOrUseHash(
  etcd: Parts,
  call: Unary,
  password: string,
  hashedPassword: string,
  then: (hash: Uint8Array) => void,
): void {
  if (password !== '') return hashPassword(etcd, call, password, then)

  // With neither a password nor a hash, the stored hash is empty, and no login succeeds.
  const clientHash = Buffer.from(hashedPassword, 'base64')
  if (clientHash.length === 0 || isPasswordHash(clientHash)) then(clientHash)
  else refuse(call, notAHash)
}

/**
 * Hashes a password on another thread, and calls `then` with the hash. Hashing is slow, so it is done before the change
 * is proposed. If it were done when the change is applied, it would block every member.
 */
export function hashPassword(etcd: Parts, call: Unary, password: string, then: (hash: Uint8Array) => void): void {
  if (Buffer.byteLength(password) > passwordBytesMax) return refuse(call, passwordTooLong)

  const { passwords } = etcd
  if (passwords.isBusy) return refuse(call, tooManyRequests)
  void awaitHashing(call, passwords.hash(password, call), then)
}
