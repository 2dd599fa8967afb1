import type { Unary } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import { failCall, refuse } from '../failures.ts'
import type { LocalMember } from '../local-member.ts'
import { acceptsStale, tryToCatchUp } from '../reads.ts'
import { tokenOf, type Access, type Right } from './access.ts'
import { isLocalToken } from './local-tokens.ts'

// Every unary call passes through `admit` before its handler runs.
//
// This member's state may be behind: it may not know yet that a user, token or role was added or removed, and just
// after a start, not even whether authentication is enabled. So it admits only the common, harmless calls at once.
// Before it refuses a call, or allows one that needs root, it catches up with the leader.

interface Parts {
  readonly access: Access
  readonly member: LocalMember
}

/** The properties of a unary RPC that decide whether its handler is called. They come from its row in rpcs.ts. */
interface Admission {
  /** The permission that the caller needs while authentication is enabled. */
  readonly right: Right
  readonly kind: 'read' | 'write'
  /** If this member sees authentication as disabled: whether it trusts that, or has the leader confirm it first. */
  readonly check: 'local' | 'confirmed'
  /** Set if operators use the call to follow a repair of this member's data, during which nobody can log in. */
  readonly reportsRepair?: true | undefined
}

type Handler = (call: Unary, message: Uint8Array) => void

const readOnlyTokenReason = 'a token from a login without a quorum is only valid for reads'
const needsUserReason = 'authentication is enabled: log in, for example with --user NAME:PASSWORD'

/** Passes a call to its handler if the caller has the required right, and refuses it otherwise. */
export function admit(etcd: Parts, call: Unary, message: Uint8Array, admission: Admission, handle: Handler): void {
  const { access, member } = etcd
  const { right, kind, reportsRepair } = admission
  if (right === 'anybody' || (reportsRepair === true && access.showsRepairToAnybody)) return handle(call, message)

  // A "local token" comes from a login without a quorum.
  const isWriteWithLocalToken = kind === 'write' && member.store.users.enabled && isLocalToken(tokenOf(call))
  if (isWriteWithLocalToken) return refuse(call, errors.invalidToken, readOnlyTokenReason)

  // `knowsPermissions` is false if a restart or a repair may have cost this member a change to the permissions.
  const isPermitted = mayAdmitWithoutCatchingUp(etcd, call, admission)
  if (isPermitted && member.knowsPermissions) return handle(call, message)

  admitAfterCatchingUp(etcd, call, message, admission, handle)
}

/** Whether this member's possibly stale state is reason enough to let the call through. */
function mayAdmitWithoutCatchingUp({ access, member }: Parts, call: Unary, { right, check }: Admission): boolean {
  // Authentication seems disabled, but may have just been enabled. The RPC's row says whether to take that risk.
  if (!member.store.users.enabled) return check === 'local'

  return right !== 'root' && access.checkRight(call, right) === undefined
}

/** Brings the store up to date with a linearizable read, and then checks the caller's right. */
function admitAfterCatchingUp(
  { access, member }: Parts,
  call: Unary,
  message: Uint8Array,
  { right, kind }: Admission,
  handle: Handler,
): void {
  // The message is only valid until this function returns.
  const messageCopy = message.slice()
  const admitOrRefuse = (): void => {
    if (call.cancelled) return

    const refused = access.checkRight(call, right)
    if (refused === undefined) handle(call, messageCopy)
    else refuse(call, refused, refused === errors.noUser ? needsUserReason : undefined)
  }

  // A client that accepts stale data should not wait long for a leader.
  if (kind === 'read' && acceptsStale(call)) return tryToCatchUp(member, admitOrRefuse)

  // If catching up fails, a write fails too. A read is then checked against the local state, so that a member without
  // a leader can still report its status.
  member.read(admitOrRefuse, (failure) => (kind === 'read' ? admitOrRefuse() : failCall(call, failure, 'write')))
}
