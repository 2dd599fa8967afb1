import { Malformed, type Reader, type Writer } from '../../core/index.ts'
import type { UsersChange } from './operation-types.ts'

/**
 * In the log, all changes to users or roles share one operation code, 14. The next byte is one of these subkinds, which
 * says what the change is. Subkinds 1 and 2 belong to other operations. A number is never reused.
 */
const subkinds = {
  enable: 3,
  disable: 4,
  userAdd: 5,
  userDelete: 6,
  userPassword: 7,
  userRoleAdd: 8,
  userRoleRemove: 9,
  roleAdd: 10,
  roleDelete: 11,
  permissionAdd: 12,
  permissionRemove: 13,
} as const

/** The permission types are read (0), write (1), and both (2). */
const permissionTypeMax = 2

/** Encodes a change to users or roles as its subkind, followed by the fields that it has, in a fixed order. */
export function writeUsersChange(out: Writer, change: UsersChange): void {
  out.u8(subkinds[change.type])
  if ('name' in change) out.text(change.name)
  if ('role' in change) out.text(change.role)
  if ('permission' in change) out.u8(change.permission)
  if ('password' in change) out.bytes(change.password)
  if ('noPassword' in change) out.flag(change.noPassword)
  if ('key' in change) {
    out.bytes(change.key)
    out.bytes(change.rangeEnd)
  }
}

/** Decodes a change. The properties are evaluated in the order written, which must match `writeUsersChange`. */
export function readUsersChange(input: Reader): UsersChange {
  const subkind = input.u8()
  switch (subkind) {
    case subkinds.enable:
      return { type: 'enable' }
    case subkinds.disable:
      return { type: 'disable' }
    case subkinds.userAdd:
      return { type: 'userAdd', name: readNewName(input), password: input.bytes(), noPassword: input.flag() }
    case subkinds.userDelete:
      return { type: 'userDelete', name: input.text() }
    case subkinds.userPassword:
      return { type: 'userPassword', name: input.text(), password: input.bytes() }
    case subkinds.userRoleAdd:
      return { type: 'userRoleAdd', name: input.text(), role: input.text() }
    case subkinds.userRoleRemove:
      return { type: 'userRoleRemove', name: input.text(), role: input.text() }
    case subkinds.roleAdd:
      return { type: 'roleAdd', name: readNewName(input) }
    case subkinds.roleDelete:
      return { type: 'roleDelete', name: input.text() }
    case subkinds.permissionAdd: {
      const role = input.text()
      const permission = input.u8()
      if (permission > permissionTypeMax) throw new Malformed(`unknown permission type ${permission}`)
      return { type: 'permissionAdd', role, permission, key: input.bytes(), rangeEnd: input.bytes() }
    }
    case subkinds.permissionRemove:
      return { type: 'permissionRemove', role: input.text(), key: input.bytes(), rangeEnd: input.bytes() }
    default:
      throw new Malformed(`unknown kind of auth operation: ${subkind}`)
  }
}

/** Reads the name of a user or role that is being created, which must not be empty. */
function readNewName(input: Reader): string {
  const name = input.text()
  if (name === '') throw new Malformed('a user or role has an empty name')
  return name
}
