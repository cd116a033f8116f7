# One file. The script toy defines the name n, the version v, and optional tags and scriptlets.
Name: %{n}
Version: %{v}
Release: 1%{?dist}
Summary: toy
License: MIT
%{?tag}
%{?tag2}
%description
toy

%install
mkdir -p %{buildroot}/usr/share/toys; echo %{v} > %{buildroot}/usr/share/toys/%{n}-%{v}

%pre
%{?on_pre}%{!?on_pre::}

%post
%{?on_post}%{!?on_post::}

%preun
%{?on_preun}%{!?on_preun::}

%files
/usr/share/toys/%{n}-%{v}
