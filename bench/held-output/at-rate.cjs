const { setTimeout: sleep } = require('node:timers/promises');

/** Starts calls at random moments, however long the earlier ones take. Resolves to their times. */
exports.atRate = async function atRate(perSecond, seconds, call) {
  const begin = performance.now();
  const moments = Array.from({ length: perSecond * seconds }, () => begin + Math.random() * seconds * 1000);
  const times = [];
  for (const moment of moments.sort((one, other) => one - other)) {
    if (moment > performance.now()) await sleep(moment - performance.now());
    const start = performance.now();
    times.push(call().then(() => performance.now() - start));
  }
  return Promise.all(times);
};
