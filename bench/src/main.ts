import { runBench } from './benches.ts'

process.exitCode = await runBench(process.argv.slice(2))
