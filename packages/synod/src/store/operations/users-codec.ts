import { Malformed, type Reader, type Writer } from '../../core/index.ts'
import type { UsersChange } from './operation-types.ts'

/** The subkinds of the operation `users`. 1 is `caller`, and 2 is `session`. A number is never reused. */
const numbers = {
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

export function writeUsersChange(out: Writer, change: UsersChange): void {
  out.u8(numbers[change.type])
  if ('name' in change) out.text(change.name)
  if ('role' in change) out.text(change.role)
  if ('permission' in change) out.u8(change.permission)
  if ('password' in change) out.bytes(change.password)
  if ('noPassword' in change) out.flag(change.noPassword)
  if (!('key' in change)) return
  out.bytes(change.key)
  out.bytes(change.rangeEnd)
}

export function readUsersChange(input: Reader): UsersChange {
  const number = input.u8()
  switch (number) {
    case numbers.enable:
      return { type: 'enable' }
    case numbers.disable:
      return { type: 'disable' }
    case numbers.userAdd:
      return { type: 'userAdd', name: readName(input), password: input.bytes(), noPassword: input.flag() }
    case numbers.userDelete:
      return { type: 'userDelete', name: input.text() }
    case numbers.userPassword:
      return { type: 'userPassword', name: input.text(), password: input.bytes() }
    case numbers.userRoleAdd:
      return { type: 'userRoleAdd', name: input.text(), role: input.text() }
    case numbers.userRoleRemove:
      return { type: 'userRoleRemove', name: input.text(), role: input.text() }
    case numbers.roleAdd:
      return { type: 'roleAdd', name: readName(input) }
    case numbers.roleDelete:
      return { type: 'roleDelete', name: input.text() }
    case numbers.permissionAdd: {
      const [role, permission] = [input.text(), input.u8()]
      if (permission > 2) throw new Malformed(`unknown permission type ${permission}`)
      return { type: 'permissionAdd', role, permission, key: input.bytes(), rangeEnd: input.bytes() }
    }
    case numbers.permissionRemove:
      return { type: 'permissionRemove', role: input.text(), key: input.bytes(), rangeEnd: input.bytes() }
    default:
      throw new Malformed(`unknown kind of auth operation: ${number}`)
  }
}

function readName(input: Reader): string {
  const name = input.text()
  if (name === '') throw new Malformed('a user or role has an empty name')
  return name
}
