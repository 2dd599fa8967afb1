import type { JSX } from 'preact'
import { bytesOf } from './bytes.ts'
import { shownKey, shownName } from './key-text.ts'
import { KeyLink, Panel, Report, Table, type Column, type ViewProps } from './parts.tsx'
import { scopeOf, type Permission } from './permissions.ts'
import { useQuery } from './use-query.ts'

interface User {
  readonly name: string
  readonly roles: readonly string[]
  readonly noPassword: boolean
}

interface Role {
  readonly name: string
  readonly permissions: readonly Permission[]
}

interface Users {
  readonly enabled: boolean
  readonly users: readonly User[]
  readonly roles: readonly Role[]
}

const none = <span class="soft">none</span>

function nameList(all: readonly string[]): JSX.Element | string {
  return all.length === 0 ? none : all.map(shownName).join(', ')
}

const userColumns: readonly Column<User>[] = [
  { title: 'User', cell: ({ name }) => <b>{shownName(name)}</b> },
  { title: 'Roles', cell: ({ roles }) => nameList(roles) },
  { title: 'Login', cell: ({ noPassword }) => (noPassword ? 'certificate only' : 'password') },
]

function roleColumns(users: readonly User[]): Column<Role>[] {
  const granted = ({ name, permissions }: Role): JSX.Element | JSX.Element[] => {
    if (name === 'root') return <>everything</>
    return permissions.length === 0 ? none : permissions.map((permission) => <Grant permission={permission} />)
  }

  return [
    { title: 'Role', cell: ({ name }) => <b>{shownName(name)}</b> },
    { title: 'Permissions', cell: granted },
    {
      title: 'Users',
      cell: (role) => nameList(users.filter(({ roles }) => roles.includes(role.name)).map(({ name }) => name)),
    },
  ]
}

/** One permission in words, such as "read and write prefix /app/". The API leaves out the default type, READ. */
function Grant({ permission }: { readonly permission: Permission }): JSX.Element {
  const { permType = 'READ', key = '', range_end: end = '' } = permission
  const scope = scopeOf(permission)
  const startKey = shownKey(bytesOf(key))
  const endKey = shownKey(bytesOf(end))
  // A permission covers all keys, one key, a prefix, all keys from one on, or a range.
  const wordingByScope = {
    all: 'all keys',
    key: ['key ', <KeyLink name={key} />],
    prefix: ['prefix ', <KeyLink name={key} isPrefix />],
    from: `keys from ${startKey}`,
    range: `keys from ${startKey} to ${endKey} (exclusive)`,
  }

  return (
    <p class="grant">
      {permType === 'READWRITE' ? 'read and write' : permType.toLowerCase()} {wordingByScope[scope]}
    </p>
  )
}

/** The console's Users tab: a read-only list of the users, the roles and their permissions. */
export function UsersView({ api }: ViewProps): JSX.Element {
  const query = useQuery(async () => api.ask<Users>('users', {}), { name: 'users', intervalMs: 3000 })
  return (
    <div class="stack">
      <Report query={query}>
        {({ enabled, users, roles }) => (
          <>
            <p>
              {enabled
                ? 'Authentication is enabled.'
                : 'Authentication is disabled: every client may read and write every key.'}{' '}
              <span class="soft">
                Make changes with <code>synod user</code>, <code>synod role</code> and <code>synod auth</code>.
              </span>
            </p>
            <Panel title="Users">
              <Table label="Users" columns={userColumns} rows={users} empty="There are no users." />
            </Panel>
            <Panel title="Roles">
              <Table label="Roles" columns={roleColumns(users)} rows={roles} empty="There are no roles." />
            </Panel>
          </>
        )}
      </Report>
    </div>
  )
}
