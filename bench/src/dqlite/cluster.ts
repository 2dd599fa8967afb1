import { execFileSync, spawnSync, type Serializable } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../cluster.ts'
import { Application, processCount } from '../libsql/application.ts'
import { bareSql } from '../libsql/bare-sql.ts'
import { accountCount, eventBody, schemaScript } from '../libsql/workloads.ts'
import { MissingProgram } from '../options.ts'

/** A process of member.go. Only Node.js programs can receive messages, so it uses its standard input and output. */
class DqliteMember extends Subprocess {
  private requests = 0

  override async ask<Response>(request: Serializable): Promise<Response> {
    this.requests++
    this.child.stdin?.write(`${JSON.stringify(request)}\n`)

    const [, response = ''] = await this.said(new RegExp(`^${this.requests}: (.*)\\n`, 'm'))
    return JSON.parse(response) as Response
  }
}

/** The versions of the installed libraries. Throws `MissingProgram` if one of them is missing. */
export function dqliteVersions(): string {
  const { status, stdout } = spawnSync('pkg-config', ['--modversion', 'dqlite', 'raft', 'sqlite3'], {
    encoding: 'utf8',
  })
  if (status !== 0) {
    const packages = 'pkg-config libdqlite-dev libraft-dev libsqlite3-dev libuv1-dev'
    throw new MissingProgram(`dqlite is missing. On Debian 12, run \`sudo apt-get install ${packages}\``)
  }

  const [dqlite, raft, sqlite] = stdout.split('\n')
  return `dqlite ${dqlite}, with libraft ${raft} and SQLite ${sqlite}`
}

/** Builds member.go if necessary, and starts three members on loopback. */
export async function startDqlite(folder: string): Promise<Application> {
  const script = join(import.meta.dirname, '../../build-dqlite-member')
  const program = execFileSync(script, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim()

  const addresses = (await freePorts(processCount)).map((port) => `127.0.0.1:${port}`)
  const workload = { schema: schemaScript('INTEGER'), accountCount, eventBody, sql: bareSql }
  const members: Subprocess[] = []

  // Each member joins those before it.
  for (const [index, address] of addresses.entries()) {
    const directory = mkdtempSync(join(folder, 'dqlite-'))
    const settings = { directory, address, seeds: addresses.slice(0, index), ...workload }

    const member = new DqliteMember(program, [JSON.stringify(settings)])
    await member.said(/^ready$/m)
    members.push(member)
  }
  return new Application(members)
}
