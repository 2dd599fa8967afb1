import { queue } from './queue.ts'

const [key, json = '{}'] = process.argv.slice(2)
const { id } = await queue.commands.add(JSON.parse(json), { key })
console.log(`added job ${id}`)
