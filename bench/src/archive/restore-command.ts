import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { bundledCommand } from '../../../scripts/build/fresh-bundle.ts'
import { Subprocess } from '../../../scripts/subprocess.ts'

export interface Restored {
  readonly seconds: number
  readonly cpuSeconds: number
  /** The peak resident memory of the command's process. */
  readonly megabytes: number
  /** The result of the query on the restored file. */
  readonly value: number
}

/** The peak memory comes from the status file, because `maxRSS` is inherited from the parent process. */
const reportUsage = `process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  console.error('CPU:', user + system);
  console.error(process.getBuiltinModule('fs').readFileSync('/proc/self/status', 'utf8'));
})`

/** Runs `synod replicate archive …`, and throws unless it succeeds. */
async function archiveCommand(args: readonly string[]): Promise<Subprocess> {
  const preload = `--import=data:text/javascript,${encodeURIComponent(reportUsage)}`
  const command = new Subprocess(process.execPath, [preload, bundledCommand, 'replicate', 'archive', ...args])
  await command.succeeded()
  return command
}

/** Returns the newest index that the archive's only lineage can restore. Throws if it has a gap. */
export async function newestIndex(url: string): Promise<number> {
  const { stdout } = await archiveCommand(['list', url, '--json'])
  const { lineages } = JSON.parse(stdout) as { lineages: { ranges: { to: { index: number } }[] }[] }

  const [range, ...others] = lineages.flatMap(({ ranges }) => ranges)
  if (range === undefined || others.length > 0) throw new Error(`expected one restorable range, but got ${stdout}`)
  return range.to.index
}

/** Restores the archive to a file in `folder`, runs a query that selects a number as `value`, and deletes the file. */
export async function restore(url: string, folder: string, query: string, index?: number): Promise<Restored> {
  const file = join(folder, 'restored.db')
  const began = performance.now()
  const { stderr } = await archiveCommand(['restore', url, file, ...(index === undefined ? [] : [`--index=${index}`])])
  const seconds = (performance.now() - began) / 1000

  const database = new DatabaseSync(file)
  const value = Number(database.prepare(query).get()?.['value'])
  database.close()
  rmSync(file)

  const cpuUs = Number(/^CPU: (\d+)$/m.exec(stderr)?.[1])
  const peakKibibytes = Number(/^VmHWM:\s+(\d+)/m.exec(stderr)?.[1])
  return { seconds, cpuSeconds: cpuUs / 1e6, megabytes: (peakKibibytes * 1024) / 1e6, value }
}
