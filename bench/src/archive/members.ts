import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Config } from 'synod/libsql'
import type { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../cluster.ts'
import { forkMember, stopMembers } from '../replicate/forked-members.ts'
import type { Methods, Request } from './member.ts'

/** A new cluster of `synod/libsql`. Disposing of it kills all members at once, and deletes their directories. */
export interface Members extends AsyncDisposable {
  leader(): Promise<Subprocess>
}

export async function startMembers(folder: string, count: number, options: Partial<Config>): Promise<Members> {
  const parent = mkdtempSync(join(folder, 'members-'))
  const ports = await freePorts(count)
  const members = Object.fromEntries(ports.map((port, index) => [`m${index + 1}`, `127.0.0.1:${port}`]))

  const processes = await Promise.all(
    Object.keys(members).map(async (node) => {
      const config: Config = { ...options, node, members, data: join(parent, node) }
      return forkMember(join(import.meta.dirname, 'member.ts'), JSON.stringify(config))
    }),
  )

  return {
    async leader() {
      for (;;) {
        for (const member of processes) if (await call(member, 'leads')) return member
        await sleep(50)
      }
    },
    async [Symbol.asyncDispose]() {
      await stopMembers(processes)
      rmSync(parent, { recursive: true, force: true })
    },
  }
}

type ResultOf<Name extends keyof Methods> = Awaited<ReturnType<Methods[Name]>>

export async function call<Name extends keyof Methods>(
  member: Subprocess,
  method: Name,
  ...args: Parameters<Methods[Name]>
): Promise<ResultOf<Name>> {
  return member.ask<ResultOf<Name>>({ method, args } satisfies Request)
}
