import assert from 'node:assert/strict'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { column, type Scenario } from '../scenario.ts'
import { timeLimitMs } from '../waiting.ts'

export const scenario: Scenario = async (site, check) => {
  // The generated files are modules that import Payload's adapter. Like Payload's command, this loads them with tsx.
  writeFileSync(join(site.folder, 'package.json'), JSON.stringify({ type: 'module' }))
  symlinkSync(join(import.meta.dirname, '../node_modules'), join(site.folder, 'node_modules'))

  await check('with the migration token, a generated rebuild keeps the rows that refer to its table', async () => {
    const env = { ...site.env, DATABASE_TOKEN: site.cluster.migrationToken }
    const options = { env, cwd: site.folder, waitTimeoutMs: timeLimitMs }
    const args = ['--import', 'tsx', join(import.meta.dirname, 'payload-migrator.ts')]

    await using migrating = new Subprocess(process.execPath, args, options)
    await migrating.succeeded()

    const defaults = await column(site, "SELECT dflt_value FROM pragma_table_info('posts') WHERE name = 'title'")
    assert.deepEqual(defaults, ["'New post'"])
    assert.deepEqual(await column(site, 'SELECT name FROM posts_tags'), ['engines'])
    assert.deepEqual(await column(site, 'SELECT parent_id FROM _posts_v'), [1])
  })
}
