import { Users } from 'synod/internal/store'
import type { Role, User } from 'synod/internal/store'
import { decode, encode } from '../proto/codec.ts'
import { WireError } from 'synod/internal/wire'
import type { Row } from './bbolt/bbolt-format.ts'
import type { BboltFile } from './bbolt/bbolt-reader.ts'
import type { Bucket } from './bbolt/bbolt-writer.ts'

// Converts users and roles to and from an etcd database, for backups and restores. The database consists of named
// buckets, each with rows of a key and a value. These three follow server/storage/schema of etcd 3.5 and 3.6:
//
//     bucket       key               value
//     auth         "authEnabled"     one byte, 0 or 1
//     auth         "authRevision"    u64, big-endian; it grows with each change to users or roles
//     authRoles    the role's name   protobuf authpb.Role: name and permissions
//     authUsers    the user's name   protobuf authpb.User: name, password hash, roles, and the option `noPassword`

const rowNames = { enabled: 'authEnabled', revision: 'authRevision' } as const

/** The three buckets for the current users and roles, sorted by name as `BboltWriter` needs them. */
export function authBuckets({ enabled, revision, users, roles }: Users): Bucket[] {
  const revisionBytes = Buffer.alloc(8)
  revisionBytes.writeBigUInt64BE(BigInt(revision))

  const rowsByBucket = {
    auth: [
      { key: Buffer.from(rowNames.enabled), value: Uint8Array.of(Number(enabled)) },
      { key: Buffer.from(rowNames.revision), value: revisionBytes },
    ],
    authRoles: sorted([...roles.values()].map(roleRow)),
    authUsers: sorted([...users.values()].map(userRow)),
  }
  return Object.entries(rowsByBucket).map(([name, rows]) => ({ name, rows: () => rows }))
}

function sorted(rows: readonly Row[]): Row[] {
  return rows.toSorted((a, b) => Buffer.compare(a.key, b.key))
}

function roleRow(role: Role): Row {
  return { key: Buffer.from(role.name), value: encode('authpb.Role', role) }
}

function userRow({ name, password, noPassword, roles }: User): Row {
  return { key: Buffer.from(name), value: encode('authpb.User', { name, password, roles, options: { noPassword } }) }
}

/** Reads the users and roles. Returns undefined if a row is malformed. */
export function readAuthBuckets(file: BboltFile): Users | undefined {
  const auth = new Users()
  for (const { key, value } of file.rows('auth')) {
    const name = Buffer.from(key).toString()
    if (name === rowNames.enabled) auth.enabled = value[0] === 1
    if (name === rowNames.revision && value.length === 8) auth.revision = Number(Buffer.from(value).readBigUInt64BE())
  }

  // For each user, Synod records in `since` the auth revision at which the password was set, and refuses older tokens.
  // etcd does not record that, so every user gets the current revision, which invalidates tokens from earlier ones.
  const since = auth.revision
  if (!Number.isSafeInteger(since)) return undefined

  try {
    for (const { value } of file.rows('authRoles')) {
      const role = decode('authpb.Role', value)
      // The store keeps a permission's type in one byte.
      if (role.permissions.some(({ type }) => type < 0 || type > 0xff)) return undefined
      auth.roles.set(role.name, role)
    }
    for (const { value } of file.rows('authUsers')) {
      const { options, ...user } = decode('authpb.User', value)
      auth.users.set(user.name, { ...user, noPassword: options?.noPassword ?? false, since })
    }
    return auth
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
