// A user's program. It imports only `synod`, so the same file runs on both releases. Its machines have one `apply`
// function, which runs on every member.
import { collections, replicate, table, type Replicated } from 'synod'
import { sqlite } from 'synod/sqlite'
import { log, serveAsMember, type Options } from './program-side.ts'

export type Kind = 'plain' | 'collections' | 'sqlite'

export type Request = { readonly type: 'write'; readonly key: string } | { readonly type: 'keys' }

/** Binary values and rejections are part of the workload, because both releases must encode them alike. */
interface Command {
  readonly key: string
  readonly bytes: Uint8Array
}

interface List {
  readonly member: Pick<
    Replicated<unknown, Command, unknown>,
    'propose' | 'metrics' | 'finalizeUpgrade' | 'close' | 'closed'
  >
  keys(): Promise<readonly unknown[]>
}

const options: Options = { ...(JSON.parse(process.argv[3] ?? '') as Options), log }

function keyOf({ key }: Command): string {
  if (key === '') throw Object.assign(new Error('the key is empty'), { code: 'empty' })
  return key
}

const lists: Readonly<Record<Kind, () => Promise<List>>> = {
  async plain() {
    const machine = {
      initial: (): readonly string[] => [],
      apply: (keys: readonly string[], command: Command): readonly string[] => [...keys, keyOf(command)],
    }
    const member = await replicate({ ...options, machine })
    return { member, keys: async () => member.read() }
  },
  async collections() {
    const machine = collections({ list: table<number, Command>() }, ({ list }, command: Command) => {
      list.set(list.size, { key: keyOf(command), bytes: command.bytes })
      return command.bytes
    })
    const member = await replicate({ ...options, machine })
    return { member, keys: async () => member.read(({ list }) => [...list].map(([, { key }]) => key)) }
  },
  async sqlite() {
    const machine = sqlite({
      migrations: ['CREATE TABLE list (key TEXT, bytes BLOB, added DEFAULT CURRENT_TIMESTAMP)'],
      apply: (db, command: Command) => {
        db.prepare('INSERT INTO list (key, bytes) VALUES (?, ?)').run(keyOf(command), command.bytes)
        return command.bytes
      },
    })
    const member = await replicate({ ...options, machine })
    const query = 'SELECT key FROM list ORDER BY rowid'
    return { member, keys: async () => (await member.read((db) => db.prepare(query).all())).map(({ key }) => key) }
  },
}

const list = await lists[process.argv[2] as Kind]()
const { member } = list

async function respond(request: Request): Promise<unknown> {
  if (request.type === 'keys') return list.keys()

  await member.propose({ key: request.key, bytes: new Uint8Array(100).fill(200) })
  return true
}

await serveAsMember(member, respond)
