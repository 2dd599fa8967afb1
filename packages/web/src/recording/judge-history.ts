// `judgeHistory` checks the requests and responses that the simulated clients have seen, when a run ends. This file
// exists only to be imported dynamically: the bundler then gives the checker a chunk that the page loads on demand.
export { judgeHistory } from 'synod/internal/lab'
