# A node that kind can start, without its images. stand_in_images.py lays out the context.
FROM localhost/debian:1
SHELL ["/bin/bash", "-c"]
COPY bin /usr/local/bin
COPY kind /kind
# Without CAP_SYS_RESOURCE no process may lower its OOM score, so containerd must not try.
ARG PAUSE
COPY <<END /etc/containerd/config.toml
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$PAUSE"
restrict_oom_score_adj = true
END
COPY <<END /etc/systemd/system/containerd.service
[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/usr/local/bin/containerd
Restart=always
RestartSec=3
KillMode=process
Delegate=yes
[Install]
WantedBy=multi-user.target
END
COPY <<'END' /etc/systemd/system/kubelet.service
[Unit]
StartLimitIntervalSec=0
[Service]
EnvironmentFile=/var/lib/kubelet/kubeadm-flags.env
ExecStart=/usr/local/bin/kubelet --config=/var/lib/kubelet/config.yaml --kubeconfig=/etc/kubernetes/kubelet.conf --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --cgroup-driver=cgroupfs --cgroup-root=/ $KUBELET_KUBEADM_ARGS
Restart=always
RestartSec=3
KillMode=process
Delegate=yes
[Install]
WantedBy=multi-user.target
END
# The units that are removed or masked would change the machine's kernel or take its consoles.
RUN rm -f /lib/systemd/system/{multi-user,local-fs,basic}.target.wants/* /etc/systemd/system/*.wants/* /usr/lib/sysctl.d/* /etc/machine-id \
    && systemctl mask systemd-binfmt.service proc-sys-fs-binfmt_misc.automount systemd-modules-load.service systemd-random-seed.service \
        systemd-pstore.service systemd-sysctl.service getty.target systemd-logind.service systemd-tmpfiles-setup.service timers.target \
    && systemctl enable kubelet containerd && echo ReadKMsg=no >> /etc/systemd/journald.conf \
    && mkdir -p /etc/kubernetes/manifests /opt/cni && ln -s /usr/lib/cni /opt/cni/bin
ENV container=docker
STOPSIGNAL SIGRTMIN+3
