// `./lab crash` loads this into the service. It kills the process just before BullMQ would send a job.
const { Queue } = require(require.resolve('bullmq', { paths: [process.cwd()] }));

Queue.prototype.add = () => process.kill(process.pid, 'SIGKILL');
