import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Checklist } from '../checklist.ts'
import { clusterSurvivesKill, lockRunsTool, lostLockEndsTool } from './server-checks.ts'
import { printedCommandWorks, scheduledBackupSucceeds } from './server-checks.ts'
import { sqliteSurvivesRestarts } from './sqlite-check.ts'

// Checks the built packages on this system, in the places where systems differ. An argument selects checks by name.

const checks: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  'npm start runs a cluster that survives the kill of its leader': clusterSurvivesKill,
  'a scheduled backup is saved, uploaded and restored': scheduledBackupSucceeds,
  'replicate() with SQLite takes snapshots, restarts and installs a backup': sqliteSurvivesRestarts,
  'lock finds a tool on the path, and passes its arguments as text': lockRunsTool,
  'lock ends the tool when the lock is lost': lostLockEndsTool,
  'a printed command works in the shell': printedCommandWorks,
}

// Members start faster with small journal files.
process.env['SYNOD_JOURNAL_SEGMENT_BYTES'] = String(8 * 2 ** 20)

const list = new Checklist(process.env['npm_lifecycle_event'] ?? 'platform:check', process.argv[2])
console.log(`Node.js ${process.versions.node} on ${process.platform}-${process.arch}`)

for (const [name, check] of Object.entries(checks)) {
  await list.check(name, async () => {
    // Many home directories have a space in their path.
    const folder = mkdtempSync(join(tmpdir(), 'synod check-'))
    await check(folder)
    // Windows keeps the files of a killed process open for a moment. A failed check leaves its folder for inspection.
    rmSync(folder, { recursive: true, maxRetries: 20 })
  })
}

process.exitCode = list.finish()
