import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { UsageError } from './command.ts'
import type { Mutation } from './mutant.ts'

/** Reads a patch as one mutation for each file that it changes. The working tree stays as it is. Throws `UsageError`. */
export function readPatch(patch: string): Mutation[] {
  const copy = mkdtempSync(join(tmpdir(), 'synod-patch-'))
  try {
    // Each line has the added lines, the removed lines and the path.
    const statistics = gitApply(patch, copy, '--numstat').trim().split('\n')
    const modules = statistics.map((line) => line.split('\t')[2] ?? '')
    for (const module of modules) {
      if (!existsSync(module)) throw new UsageError(`${patch} changes ${module}, which does not exist`)
      cpSync(module, join(copy, module))
    }

    // One line of context is enough, so that a patch survives changes nearby.
    gitApply(patch, copy, '-C1')
    return modules.map((module) => ({
      module,
      old: readFileSync(module, 'utf8'),
      new: readFileSync(join(copy, module), 'utf8'),
    }))
  } finally {
    rmSync(copy, { recursive: true })
  }
}

function gitApply(patch: string, cwd: string, option: string): string {
  const { status, stdout, stderr, error } = spawnSync('git', ['apply', option, resolve(patch)], {
    cwd,
    encoding: 'utf8',
  })
  if (error !== undefined) throw error
  if (status !== 0) throw new UsageError(`${patch} does not apply: ${stderr.trim()}`)
  return stdout
}
