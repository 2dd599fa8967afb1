import type { Unary } from 'synod/internal/grpc'
import type { OperationResult, Store, StoreContext, UsersChange } from 'synod/internal/store'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import { readLinearizable } from '../reads.ts'
import { WriteCall } from '../writes.ts'
import type { Rule } from './access.ts'

// How the handlers of etcdserverpb.Auth change and read `store.users`, which holds the users, the roles, and whether
// authentication is enabled.

/** The parts of a member that the handlers of etcdserverpb.Auth use. */
export type Parts = Needs<'member' | 'responses' | 'access' | 'passwords'>

/**
 * Proposes a change to users or roles. The response waits until this member has recorded on disk that the change is
 * committed. After a crash, the member then enforces the change even if it finds no quorum.
 */
export function proposeChange(etcd: Parts, call: Unary, change: UsersChange): void {
  // `write` sends the response as soon as it is given a result or a failure. The order of events is: the change is
  // submitted in the caller's name, it is applied, the commit index is recorded, and only then `write` gets the result.
  const write = new WriteCall(etcd.responses, call)

  // An error waits for the disk too, because a client may rely on an error. For example, if the client repeats a
  // revocation, "permission is not granted" tells it that the first attempt has taken effect.
  const applied = (result: OperationResult): void =>
    etcd.member.replica.recordCommitIndex((failure) => {
      if (failure === undefined) write.applied(result)
      else write.failed(failure)
    })

  const context: StoreContext = {
    applied,
    readable: () => write.readable(),
    failed: (failure) => write.failed(failure),
  }
  etcd.access.submitFor(call, { type: 'users', change }, context)
}

/** Reads linearizably, and calls `respond` if the rule allows the caller in that state. */
export function readUsers(etcd: Parts, call: Unary, rule: Rule, respond: (users: Store['users']) => void): void {
  readLinearizable(etcd.member, call, () => {
    const refused = etcd.access.checkRule(call, rule)
    if (refused === undefined) respond(etcd.member.store.users)
    else refuse(call, refused)
  })
}
