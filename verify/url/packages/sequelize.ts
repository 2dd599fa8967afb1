import assert from 'node:assert/strict'
import sqlite3 from '@libsql/sqlite3'
import { DataTypes, Sequelize } from 'sequelize'
import { changeOfMind } from '../../libraries/scenarios/change-of-mind.ts'
import { column, type Scenario } from '../scenario.ts'

export const scenario: Scenario = async (site, check) => {
  const sequelize = new Sequelize({
    dialect: 'sqlite',
    dialectModule: sqlite3,
    storage: `${site.url}?authToken=${site.authToken}`,
    // With the default mode, Sequelize creates a folder that is named after the URL.
    dialectOptions: { mode: sqlite3.OPEN_READWRITE },
    logging: false,
  })

  const Team = sequelize.define('team', { name: { type: DataTypes.STRING, unique: true } })
  const Player = sequelize.define('player', { name: DataTypes.STRING })
  Team.hasMany(Player, { onDelete: 'CASCADE' })
  const teams = async (): Promise<unknown[]> => column(site, 'SELECT name FROM teams ORDER BY id')

  await check('a migration creates the tables', async () => {
    const queries = sequelize.getQueryInterface()

    await queries.createTable('teams', Team.getAttributes())
    await queries.createTable('players', Player.getAttributes())

    assert.deepEqual(await teams(), [])
  })

  // The manual warns of this. The rows of `@libsql/sqlite3` are read-only, whichever server has sent them.
  await check('sync fails in the driver for a table with an index', async () => {
    await assert.rejects(sequelize.sync(), /read only property/)
  })

  await check('a nested create is found with its children', async () => {
    await Team.create({ name: 'Reds', players: [{ name: 'Ada' }, { name: 'Bob' }] }, { include: Player })

    const team = await Team.findOne({ include: Player })

    assert.equal(team?.toJSON().players.length, 2)
    assert.ok(team.get('createdAt') instanceof Date)
  })

  await check('a transaction commits, or is rolled back', async () => {
    await sequelize.transaction(async (transaction) => Team.create({ name: 'Blues' }, { transaction }))
    const failing = sequelize.transaction(async (transaction) => {
      await Team.create({ name: 'Greens' }, { transaction })
      throw changeOfMind
    })

    await assert.rejects(failing, changeOfMind)
    assert.deepEqual(await teams(), ['Reds', 'Blues'])
  })

  await check('a duplicate is a UniqueConstraintError', async () => {
    await assert.rejects(Team.create({ name: 'Reds' }), { name: 'SequelizeUniqueConstraintError' })
  })

  await check('a deletion counts its rows, and cascades', async () => {
    const deleted = await Team.destroy({ where: { name: 'Reds' } })

    assert.equal(deleted, 1)
    assert.equal(await Player.count(), 0)
  })

  await sequelize.close()
}
