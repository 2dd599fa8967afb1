import { compareSync, hashSync } from 'bcryptjs'
import type { PasswordAnswer, PasswordTask } from './password-threads.ts'

/**
 * Returns a new bcrypt hash if the task has none, and otherwise whether the password matches the task's hash. It runs
 * in a worker thread (password-worker.ts), because bcrypt is deliberately slow.
 */
export function runPasswordTask({ password, hash, cost }: PasswordTask): PasswordAnswer {
  return hash === undefined ? hashSync(password, cost) : compareSync(password, hash)
}
